package ecosystem_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestEcosystem(t *testing.T) { harness.RunSuite(t, "kluster: third-party software") }

func init() { harness.GatherOnFailure() }

// limit is the timeout for a spec, including the time to compile the software under test.
var limit = NodeTimeout(time.Hour)

// cluster is a three-node cluster that is deleted with the spec.
type cluster struct{ *harness.Cluster }

func newCluster(ctx context.Context, args ...string) cluster {
	GinkgoHelper()
	return createCluster(ctx, append([]string{"--nodes", "3"}, args...)...)
}

func createCluster(ctx context.Context, args ...string) cluster {
	GinkgoHelper()
	k, name := harness.SuiteKluster(), harness.Name("ecosystem")
	DeferCleanup(k.Delete, name)
	return cluster{k.Create(ctx, name, args...)}
}

func (c cluster) kubectl(ctx context.Context, args ...string) string {
	GinkgoHelper()
	return c.Must(ctx, append([]string{"kubectl", "--cluster", c.Name, "--"}, args...)...).Stdout
}

// apply applies a manifest. It retries, because a new webhook rejects requests until its CA is
// injected.
func (c cluster) apply(ctx context.Context, manifest string) {
	GinkgoHelper()
	Eventually(ctx, func() harness.Result {
		return c.RunIn(ctx, strings.NewReader(manifest), "kubectl", "--cluster", c.Name, "--", "apply", "-f", "-")
	}).WithTimeout(2 * harness.PodTimeout).Should(HaveField("Code", 0))
}

func (c cluster) load(ctx context.Context, images ...string) {
	GinkgoHelper()
	c.Must(ctx, append([]string{"load", "--cluster", c.Name}, images...)...)
}

// run runs a command that needs no cluster, and returns its output.
func run(ctx context.Context, name string, args ...string) harness.Result {
	GinkgoHelper()
	return (&harness.Kluster{Bin: name}).Must(ctx, args...)
}

func read(file string) string {
	GinkgoHelper()
	text, err := os.ReadFile(file)
	Expect(err).NotTo(HaveOccurred())
	return string(text)
}

func testdata(name string) string { return filepath.Join("testdata", name) }
