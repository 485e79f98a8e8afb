package kluster

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/node/runtimeswap"
)

// SwapOptions configures [Cluster.SwapRuntime].
type SwapOptions struct {
	// Runtime is "containerd" (the default), "cri-o" or "cri-dockerd". If OCIRuntime is empty, each
	// node keeps its own.
	Runtime, OCIRuntime string
	// Nodes names the nodes to swap. If it is empty, all nodes are swapped.
	Nodes []string
	// Force allows deleting pods that have no controller.
	Force bool
	// Timeout limits the swap of each node, and the wait for the workloads. It defaults to five minutes.
	Timeout time.Duration
}

// Verdict says whether the workloads that were ready before a swap are ready after it.
type Verdict struct {
	// Broken is empty if all of them are.
	Broken []BrokenWorkload
	// LostImages names the images that could not be copied to the new runtime.
	LostImages []string
}

// BrokenWorkload is a workload that has fewer ready pods than before.
type BrokenWorkload struct {
	Kind, Namespace, Name string
	// Cause describes the problem, and Line is the log line that best explains it.
	Cause, Line string
	// Changes lists what differs on the new runtime, such as capabilities and sysctls.
	Changes []string
}

// SwapRuntime replaces the container runtime of nodes, one at a time, and waits for the workloads. A
// broken workload is an error only if its PodDisruptionBudget stops the swap. The verdict is returned
// in that case too.
func (c *Cluster) SwapRuntime(ctx context.Context, opt SwapOptions) (Verdict, error) {
	done, _, err := runtimeswap.Run(ctx, c.engine.env, runtimeswap.Options{
		Cluster: c.name, Nodes: opt.Nodes, Runtime: opt.Runtime, OCIRuntime: opt.OCIRuntime,
		Force: opt.Force, Timeout: cmp.Or(opt.Timeout, defaultTimeout),
	})
	if len(done) == 0 || done[0].Verdict == nil {
		return Verdict{}, markNotFound(err)
	}
	lost := xslices.FlatMap(done, func(s runtimeswap.Swapped) []string { return s.LostImages })
	verdict := Verdict{LostImages: xslices.Distinct(lost)}
	for _, b := range done[0].Verdict.Broken {
		verdict.Broken = append(verdict.Broken, BrokenWorkload{
			Kind: b.Kind, Namespace: b.Namespace, Name: b.Name, Cause: b.Cause, Line: b.Line, Changes: b.Changes,
		})
	}
	if reason := done[0].Verdict.Error; reason != "" && err == nil {
		err = errors.New("checking the workloads: " + reason)
	}
	return verdict, err
}
