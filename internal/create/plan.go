package create

import (
	"context"
	"slices"
	"sync"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/registry"
)

// plan returns the steps that create a cluster. Independent steps run concurrently, because most of
// the time is spent waiting for components to start.
func (c *creation) plan() []steps.Step[*creation] {
	readiness := "Waiting for nodes"
	if c.reachesServices() && !c.restores() {
		readiness = "Waiting for nodes and DNS"
	}
	return []steps.Step[*creation]{
		{Name: "host", Title: "Running preflight checks", Run: steps.Quiet((*creation).checkHost)},
		{Name: "node image", Title: "Preparing the node image", Run: (*creation).ensureImage},
		{Name: "older kubelets", Title: "Preparing older kubelets", When: (*creation).hasOlderKubelets, Run: (*creation).findKubelets},
		// Creating the load balancer's container reserves the cluster name.
		{Name: "name", Run: steps.Quiet((*creation).reserveName)},
		{Name: "network", Run: steps.Quiet((*creation).createNetwork)},
		// Generate all certificates up front, so that no node has to wait for another.
		{Name: "certificates", Run: steps.Quiet((*creation).renderNodes)},
		{Name: "snapshot", Title: "Reading the snapshot", After: []string{"host"}, When: (*creation).restores, Run: steps.Quiet((*creation).readEtcd)},
		{Name: "saved objects", After: []string{"snapshot", "network"}, When: (*creation).restores, Run: steps.Quiet((*creation).relocateObjects)},
		{Name: "saved images", Title: "Unpacking the snapshot's images", After: []string{"name"}, When: (*creation).restoresImages, Run: (*creation).unpackImages},
		{Name: "artifacts of the pod network", Title: "Preparing the pod network", After: []string{"host"}, When: (*creation).addsNetwork, Run: (*creation).prepareNetwork},
		{Name: "turn", Title: "Waiting for other clusters to start", After: []string{"certificates", "artifacts of the pod network", "saved objects", "saved images"}, When: (*creation).lacksTurn, Run: (*creation).awaitTurn},
		// The timeout starts at this step, because earlier steps can spend minutes fetching
		// artifacts or waiting for other clusters to be created.
		{Name: "nodes", Title: "Starting " + status.Count(len(c.Cfg.Nodes), "node"), Limit: (*creation).withTimeout, Run: steps.Quiet((*creation).createNodes)},
		{Name: "control plane", Title: "Starting the control plane", Limit: (*creation).withTimeout, Run: steps.Quiet((*creation).waitControlPlanes)},
		{Name: "saved volumes", Title: "Restoring volumes", After: []string{"nodes"}, When: (*creation).restoresVolumes, Limit: (*creation).withTimeout, Run: steps.Quiet((*creation).restoreVolumes)},
		{Name: "API", After: []string{"nodes"}, Limit: (*creation).withTimeout, Run: steps.Quiet((*creation).waitAPI)},
		{Name: "start of older kubelets", After: []string{"nodes"}, When: (*creation).hasOlderKubelets, Limit: (*creation).withTimeout, Run: steps.Quiet((*creation).startKubelets)},
		{Name: "add-ons", After: []string{"API"}, Limit: (*creation).withTimeout, Run: steps.Quiet((*creation).installAddons)},
		{Name: "pod network", Title: "Installing the pod network", After: []string{"API"}, When: (*creation).addsNetwork, Limit: (*creation).withTimeout, Run: (*creation).installNetwork},
		{Name: "readiness", Title: readiness, After: []string{"API"}, Limit: (*creation).withTimeout, Run: (*creation).waitReady},
		{Name: "storage", After: []string{"API"}, Limit: (*creation).withTimeout, Run: steps.Quiet((*creation).installLate)},
		{Name: "registries", Title: "Starting registries", After: []string{"network"}, When: (*creation).sharesRegistries, Run: (*creation).shareRegistries},
		{Name: "artifacts of add-ons", Title: "Preparing add-ons", After: []string{"host"}, When: (*creation).wantsAddons, Optional: (*creation).keepsReady, Run: (*creation).prepareAddons},
		// Apply the labels that a kubelet is not allowed to set on its own node. This must happen
		// after kubeadm has applied its labels.
		{Name: "labels", After: []string{"control plane", "API"}, Limit: (*creation).withTimeout, Run: steps.Quiet((*creation).LabelNodes)},
		{Name: "workloads", Title: "Waiting for pods", After: []string{"readiness"}, When: (*creation).restores, Optional: (*creation).keepsReady, Limit: (*creation).withTimeout, Run: (*creation).waitWorkloads},
		// Write the kubeconfig as soon as the cluster is usable.
		{Name: "kubeconfig", After: []string{"add-ons", "pod network", "readiness", "storage", "labels", "registries"}, Run: (*creation).publishCluster},
		{Name: "chosen add-ons", Title: "Installing add-ons", After: []string{"kubeconfig", "artifacts of add-ons", "workloads"}, When: (*creation).wantsAddons, Optional: (*creation).keepsReady, Run: (*creation).installChosen},
		{Name: "prepare", Title: "Preparing the cluster", After: []string{"kubeconfig", "chosen add-ons"}, When: (*creation).prepares, Run: (*creation).prepareCluster},
		{Name: "checkpoint", Run: steps.Quiet((*creation).saveCheckpoint)},
	}
}

func (c *creation) sharesRegistries() bool { return len(registry.Specs(c.Cfg.Registries)) > 0 }
func (c *creation) wantsAddons() bool      { return len(c.Cfg.Addons) > 0 }
func (c *creation) keepsReady() bool       { return c.opt.KeepReady }

// Steps returns, in order, the names of the steps that run for every cluster.
func Steps() []string {
	c := &creation{Batch: &provision.Batch{Cfg: &clusterconfig.Cluster{}}}
	return steps.Names(slices.DeleteFunc(c.plan(), func(s steps.Step[*creation]) bool { return s.When != nil }))
}

// limit returns a getter for the context that enforces the Options.Wait timeout. The timer starts
// on the first call. The context is also canceled if the container engine's disk fills up.
func (c *creation) limit(ctx context.Context) func() context.Context {
	return sync.OnceValue(func() context.Context {
		late, cancel := context.WithTimeoutCause(ctx, c.opt.Wait, cluster.ReadyTimeoutError(c.opt.Wait))
		context.AfterFunc(late, cancel) // an earlier cancel could mask the timeout error
		return c.cancelOnFullDisk(late)
	})
}

// withTimeout adds the Options.Wait deadline to a step's context. Steps share one deadline.
func (c *creation) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, end := context.WithCancelCause(ctx)
	limit := c.waitCtx()
	stop := context.AfterFunc(limit, func() { end(context.Cause(limit)) })
	return ctx, func() { stop(); end(nil) }
}
