// Package nodesuite_test checks the suites that run inside a node: upstream's node suite and critest.
package nodesuite_test

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestNodeSuite(t *testing.T) { harness.RunSuite(t, "kluster: the node suite") }

// limit allows for compiling the test binaries, which happens once per host.
var limit = NodeTimeout(time.Hour)

// job is a "kluster e2e" command with a cluster name and a report directory of its own.
type job struct {
	*harness.Kluster
	name, dir string
}

func newJob() job {
	j := job{Kluster: harness.New(), name: harness.Name("node"), dir: filepath.Join(GinkgoT().TempDir(), "report")}
	DeferCleanup(j.Delete, j.name, NodeTimeout(2*time.Minute))
	return j
}

// args returns a command line. command is "run" or "matrix".
func (j job) args(command string, flags ...string) []string {
	return append([]string{"e2e", command, "--name", j.name, "--report-dir", j.dir}, flags...)
}

func load(dir string) *report.Report {
	GinkgoHelper()
	got, _, err := report.Load(dir)
	Expect(err).NotTo(HaveOccurred())
	return got
}

// pass runs specs, and expects all that are not left out to pass.
func (j job) pass(ctx context.Context, flags ...string) *report.Report {
	GinkgoHelper()
	AddReportEntry("result", j.Must(ctx, j.args("run", flags...)...).Stdout)
	return load(j.dir)
}
