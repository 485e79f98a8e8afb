package kluster

import (
	"cmp"
	"context"
	"time"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/ops/runtimeswap"
)

// SwapOptions configures [Cluster.SwapRuntime].
type SwapOptions struct {
	// Runtime is "containerd" (the default), "cri-o" or "cri-dockerd", with an optional version as in
	// "containerd@1.7". If OCIRuntime is empty, each
	// node keeps its own.
	Runtime, OCIRuntime string
	// Nodes names the nodes to swap. If it is empty, all nodes are swapped.
	Nodes []string
	// Force allows losing etcd quorum, and deleting pods that have no controller.
	Force bool
	// Check is a shell command line that tests your application, with the cluster's kubeconfig in
	// KUBECONFIG. If it fails before the swap, that is an error, and nothing is changed. Its result
	// after the swap is in the verdict.
	Check string
	// Timeout limits the swap of each node, and the wait for the workloads. It defaults to five minutes.
	Timeout time.Duration
	// Watch is how long every pod must keep working after the swap. It is at least ten seconds.
	Watch time.Duration
}

// SwapRuntime replaces the container runtime of nodes, one at a time, and waits for the workloads. A
// broken workload is an error only if its PodDisruptionBudget stops the swap. The verdict is returned
// in that case too.
func (c *Cluster) SwapRuntime(ctx context.Context, opt SwapOptions) (Verdict, error) {
	done, judged, err := runtimeswap.Run(ctx, c.engine.env, runtimeswap.Options{
		Cluster: c.name, Nodes: opt.Nodes, Runtime: opt.Runtime, OCIRuntime: opt.OCIRuntime,
		Force: opt.Force, Check: opt.Check, Watch: opt.Watch, Timeout: cmp.Or(opt.Timeout, defaultTimeout),
	})
	verdict, err := c.conclude(judged, err)

	lost := xslices.FlatMap(done, func(s runtimeswap.Swapped) []string { return s.LostImages })
	verdict.LostImages = xslices.Distinct(lost)
	return verdict, err
}
