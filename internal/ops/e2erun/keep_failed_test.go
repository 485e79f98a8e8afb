package e2erun

import (
	"context"
	"path/filepath"
	"slices"
	"testing"

	"github.com/kluster-project/kluster/e2e/expect"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/ops/snapshot"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

type savingClusters struct {
	Clusters
	saved []string
	file  string
}

func (c *savingClusters) SaveSnapshot(_ context.Context, opt snapshot.SaveOptions) (*snapshot.Info, error) {
	c.saved = append(c.saved, opt.Cluster)
	c.file = opt.To
	return &snapshot.Info{}, nil
}

func TestTheFirstUnknownFailureIsKept(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	clusters := &savingClusters{}
	k := &keeper{runner: &Runner{Clusters: clusters}, cleanups: &cleanups{}, opt: Options{
		KeepFailed: true, Expectations: expect.Table{{Runtime: "containerd", Kubernetes: "v1.37", Failures: []expect.Failure{{Spec: "known"}}}},
	}}
	k.targets = []*target{{facts: report.Cluster{Kubernetes: "v1.37.3", Nodes: []report.Node{{Runtime: "containerd://2"}}}}}
	result := &report.Report{}
	for _, name := range []string{"known", "first", "second"} {
		result.Specs = append(result.Specs, report.Spec{Name: name, State: report.Failed, Attempts: []report.Attempt{{Cluster: name}}})
	}
	k.stopHooks(t.Context(), result)
	if !slices.Equal(clusters.saved, []string{"first"}) {
		t.Errorf("saved %q", clusters.saved)
	}
}

func TestOnlyAnEncryptedSnapshotIsInTheReport(t *testing.T) {
	t.Setenv("TMPDIR", t.TempDir())
	for _, recipients := range [][]snapshotfmt.Recipient{nil, make([]snapshotfmt.Recipient, 1)} {
		clusters := &savingClusters{}
		opt := Options{KeepFailed: true, Dir: t.TempDir(), Recipients: recipients}
		k := &keeper{runner: &Runner{Clusters: clusters}, cleanups: &cleanups{}, opt: opt}

		k.keepFailed(t.Context(), "c", "spec", "")

		isInReport := filepath.Dir(clusters.file) == opt.Dir
		if want := len(recipients) > 0; clusters.file == "" || isInReport != want {
			t.Errorf("with %d recipients, got the file %q, want it in the report: %t", len(recipients), clusters.file, want)
		}
	}
}
