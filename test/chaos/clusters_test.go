package chaos_test

import (
	"context"
	"fmt"

	. "github.com/onsi/ginkgo/v2"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// c is the cluster of the current or previous row. Its name is empty if no cluster exists.
var c = &harness.Cluster{}

// kluster creates the suite's clusters.
var kluster *harness.Kluster

var _ = BeforeSuite(func(ctx SpecContext) {
	kluster = harness.SuiteKluster()
	neighbour = kluster.Create(ctx, harness.Name("chaos-neighbour"), "--nodes", "1")
	DeferCleanup(func(ctx SpecContext) { neighbour.Delete(ctx) }, NodeTimeout(deleteLimit))
	DeferCleanup(remove, NodeTimeout(deleteLimit))
}, NodeTimeout(harness.CreateTimeout))

// claim provides a cluster for a row. It reuses the previous row's cluster unless the row requires
// a new one. A cluster is not reused after a row that failed or required a new cluster.
func (r row) claim(ctx SpecContext) {
	GinkgoHelper()
	if r.fresh {
		remove(ctx)
	}
	if c.Name == "" {
		*c = *kluster.Create(ctx, harness.Name("chaos"), "--nodes", fmt.Sprint(nodes), "--runtime", runtime, "--api-balancer", apiBalancer)
	}
	DeferCleanup(func(ctx SpecContext) {
		if r.fresh || CurrentSpecReport().Failed() {
			remove(ctx)
		}
	}, NodeTimeout(deleteLimit))
}

// remove deletes the rows' cluster, if it exists.
func remove(ctx context.Context) {
	GinkgoHelper()
	if c.Name == "" {
		return
	}
	c.Delete(ctx)
	*c = harness.Cluster{}
}
