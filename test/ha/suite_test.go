// Package ha_test injects one failure at a time into a cluster of three control planes, while a
// client writes through the load balancer.
package ha_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestHA(t *testing.T) { harness.RunSuite(t, "kluster: high availability") }

const nodes = 3

func init() { harness.GatherOnFailure() }

// c is the cluster that the current spec has leased.
var c *harness.Cluster

var _ = BeforeEach(func(ctx SpecContext) { c = harness.Lease(ctx, nodes) }, NodeTimeout(harness.CreateTimeout))

// These limits are generous. The report has the measured times.
const (
	// outage is the longest allowed time without an acknowledged write after a failure.
	outage = 30 * time.Second
	// recovery is the timeout for a restarted node to become healthy.
	recovery = 3 * time.Minute
)

func controlPlane(i int) string { return fmt.Sprintf("%s-control-plane-%d", c.Name, i) }

func loadBalancer() string { return c.Name + "-lb" }

var engine = harness.SpecEngine

// awaitWhole waits until the cluster has fully recovered: every node has reported Ready since its
// last start, and every etcd member votes and responds.
func awaitWhole(ctx SpecContext, e *harness.Engine) {
	GinkgoHelper()
	c.AwaitNodes(ctx, e, recovery)
	for i := range nodes {
		Eventually(ctx, func(ctx context.Context) (int, error) { return c.EtcdVoters(ctx, controlPlane(i+1)) }).
			WithTimeout(recovery).Should(Equal(nodes), "etcd voters seen from %s", controlPlane(i+1))
	}
}

// verifyNoOutage checks that no acknowledged write was lost and that writes never stalled for long.
func verifyNoOutage(ctx context.Context, w *harness.Counter) {
	GinkgoHelper()
	harness.WithinLimit("longest time without a write", w.Verify(ctx, "during the failure").Gap, outage)
}

// report prints a measurement and adds it to the Ginkgo report.
func report(what string, d time.Duration) {
	AddReportEntry(what, d.Round(10*time.Millisecond).String())
	fmt.Fprintf(GinkgoWriter, "%s: %s\n", what, d.Round(10*time.Millisecond))
}
