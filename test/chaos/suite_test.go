package chaos_test

import (
	"cmp"
	"fmt"
	"os"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"

	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestChaos(t *testing.T) {
	harness.RunSuite(t, "kluster: chaos")
	fmt.Print(ran.Unmet()) // printed last so that it is noticed
}

// nodes is the number of nodes, all of which are control planes.
const nodes = 3

var (
	runtime     = cmp.Or(os.Getenv("KLUSTER_CHAOS_RUNTIME"), cri.Default)
	balancers   = loadbalancer.Names()
	apiBalancer = cmp.Or(os.Getenv("KLUSTER_CHAOS_BALANCER"), balancers[0])
)

// recovery is a generous limit for the cluster to recover. The report has the actual time.
const recovery = 4 * time.Minute

// deleteLimit is the timeout for deleting a cluster.
const deleteLimit = 2 * time.Minute

// steady is how long clients run before and after a fault.
func steady() time.Duration {
	if d, err := time.ParseDuration(os.Getenv("KLUSTER_CHAOS_STEADY")); err == nil {
		return d
	}
	return 30 * time.Second
}

func controlPlane(i int) string { return fmt.Sprintf("%s-control-plane-%d", c.Name, i) }

func controlPlanes() []string {
	var names []string
	for i := range nodes {
		names = append(names, controlPlane(i+1))
	}
	return names
}

func loadBalancer() string { return c.Name + "-lb" }

var _ = Describe("A cluster under faults", Serial, harness.Timed, func() {
	harness.GatherOnFailure()
	for _, r := range harness.Sample("faults", 4, rows) {
		It(r.name, func(ctx SpecContext) { r.run(ctx) }, NodeTimeout(rowLimit))
	}
})

// rowLimit is the timeout for a row, including setup and cleanup.
const rowLimit = 10 * time.Minute
