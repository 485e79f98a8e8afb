// Package e2erun_test checks how "kluster e2e run" handles the failure of a node, the API server or
// the run itself.
package e2erun_test

import (
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestE2ERun(t *testing.T) { harness.RunSuite(t, "kluster: runs of e2e suites") }

func init() { harness.GatherOnFailure() }

var engine = harness.SpecEngine

// c is the suite's cluster: a tainted control plane and two workers, which is the minimum for the
// conformance suite. Its node image includes the images that the specs use.
var c *harness.Cluster

// buildTimeout is the timeout for building the node image and the test binaries, which happens once
// per host.
const buildTimeout = time.Hour

var _ = BeforeSuite(func(ctx SpecContext) {
	k := harness.SuiteKluster()
	image := strings.TrimSpace(k.Must(ctx, "build", "node-image", "--conformance").Stdout)
	name := harness.Name("runs")
	DeferCleanup(k.Delete, name, NodeTimeout(2*time.Minute))
	c = k.Create(ctx, name, "--control-planes", "1", "--workers", "2", "--image", image)
	// Build the test binaries before any spec is timed.
	Expect(c.Run(ctx, "e2e", "run", "--cluster", name, "--suite", "conformance", "--dry-run", "--focus", quick).Lines()).
		To(HaveLen(quickSpecs))
}, NodeTimeout(buildTimeout))
