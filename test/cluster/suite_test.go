// Package cluster_test tests a three-node cluster as a user would: kluster's commands, workloads,
// and kubeadm's commands in the nodes.
package cluster_test

import (
	"testing"

	. "github.com/onsi/ginkgo/v2"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestCluster(t *testing.T) { harness.RunSuite(t, "kluster: one cluster") }

// nodes is the number of nodes in the suite's cluster. All are control plane nodes.
const nodes = 3

var c = harness.SharedLease(nodes)

// engine returns a container engine client that is closed when the spec ends.
func engine(ctx SpecContext) *harness.Engine {
	GinkgoHelper()
	e, err := harness.NewEngine(ctx)
	if err != nil {
		Fail(err.Error())
	}
	DeferCleanup(e.API.Close)
	return e
}
