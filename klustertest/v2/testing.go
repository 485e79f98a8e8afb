package klustertest

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"runtime/debug"
)

// T is the subset of *testing.T and Ginkgo's GinkgoT() that [Lease] uses.
type T interface {
	Cleanup(func())
	Errorf(format string, args ...any)
	Failed() bool
	Fatalf(format string, args ...any)
	Helper()
	Logf(format string, args ...any)
	Name() string
}

// Lease leases a clean cluster until the test ends, or calls t.Fatalf. If the test fails, panics,
// times out or is interrupted, the cluster's diff and logs are saved before it is reset.
//
// Call t.Parallel before Lease, or a waiting test could hold a cluster that others need.
func Lease(t T, opt Options) *Cluster {
	t.Helper()
	if opt.Log == nil {
		opt.Log = &lineWriter{logf: t.Logf}
	}
	c, err := acquire(contextOf(t), opt, t.Name())
	if err != nil {
		t.Fatalf("leasing a cluster: %v", err)
		return nil
	}
	t.Cleanup(func() {
		t.Helper()
		c.endTest(t)
	})
	return c
}

// contextOf returns the test's context, which exists from Go 1.24 on.
func contextOf(t T) context.Context {
	if t, ok := t.(interface{ Context() context.Context }); ok {
		return t.Context()
	}
	return context.Background()
}

func (c *Cluster) endTest(t T) {
	t.Helper()
	failed := t.Failed() || isPanicking()
	release := c.Release
	if failed {
		release = c.ReleaseFailed
	}
	if err := release(context.Background()); err != nil {
		t.Errorf("ending the lease of cluster %s: %v", c.Name, err)
	}
	if diff, err := os.ReadFile(filepath.Join(c.EvidenceDir, "diff.txt")); err == nil {
		t.Logf("%s%sthe diff and logs are in %s", diff, c.likelyCauses(), c.EvidenceDir)
	}
}

// likelyCauses returns a line for each of the first likely causes and missing parts of the evidence.
func (c *Cluster) likelyCauses() string {
	const shown = 3
	var summary struct {
		Causes  []struct{ Text string }
		Missing []string
	}
	text, err := os.ReadFile(filepath.Join(c.EvidenceDir, "logs", "summary.json"))
	if err != nil || json.Unmarshal(text, &summary) != nil {
		return ""
	}
	lines := ""
	for _, cause := range summary.Causes[:min(len(summary.Causes), shown)] {
		lines += "likely cause: " + cause.Text + "\n"
	}
	for _, item := range summary.Missing[:min(len(summary.Missing), shown)] {
		lines += "could not collect: " + item + "\n"
	}
	return lines
}

// isPanicking is needed because a test that panics is marked as failed only after its cleanup.
func isPanicking() bool { return bytes.Contains(debug.Stack(), []byte("\npanic(")) }
