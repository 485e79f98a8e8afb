package node

import (
	"context"
	"slices"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/nodeparts"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/kube/cri"
	"github.com/kluster-project/kluster/provider"
)

// ensureImage finds or builds a node image if none of the cluster's images has the requested
// runtimes. It ignores other problems, because the check step reports them later.
func ensureImage(ctx context.Context, env *cluster.Env, opt *AddOptions, machines []provider.Node) error {
	if err := hostcheck.KVM(ctx, env, opt.OCIRuntime); err != nil {
		return err
	}
	controlPlane := slices.IndexFunc(machines, func(n provider.Node) bool { return cluster.IsControlPlane(n) && n.State == provider.StateRunning })
	if opt.Image != "" || controlPlane < 0 {
		return nil
	}
	want := clusterconfig.Node{Runtime: opt.Runtime, OCIRuntime: opt.OCIRuntime}
	if want.Runtime == "" {
		// Query the node, because a runtime swap may have installed a runtime that its image lacks.
		now, err := cluster.RuntimeOf(ctx, env.Provider, machines[controlPlane])
		if err != nil {
			return nil
		}
		want.Runtime = now.Name
	}
	now, err := nodeparts.Manifest(ctx, env, machines[controlPlane])
	if err != nil || cri.Together(want.Runtime, want.OCIRuntime) != nil || slices.ContainsFunc(machines, func(n provider.Node) bool { return nodeimages.NodeHas(n, want, now.Kubernetes) }) {
		return nil
	}
	spec := nodeimages.Options{Kubernetes: now.Kubernetes, Runtimes: []string{want.Runtime}}
	if want.OCIRuntime != "" {
		spec.Extra = []string{want.OCIRuntime}
	}
	step := env.Reporter.Step("Preparing the node image", 0)
	opt.Image, err = nodeimages.Find(ctx, env, spec, "", step)
	step.End(err)
	return err
}
