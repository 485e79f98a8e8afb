package create

import (
	"context"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/evidence/inventory"
	"github.com/kluster-project/kluster/internal/ops/addon"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
)

// endpoint is how the host reaches a new cluster's API.
type endpoint struct {
	*cluster.Cluster
	server     string
	kubeconfig []byte // nil if no step needs it
}

// startCluster starts the nodes and waits until the cluster is usable. Its steps run concurrently,
// because they mostly wait for components to start. network is nil unless the pod network is an add-on.
func (c *creation) startCluster(ctx context.Context, plan *blueprint, network *addon.Job) (endpoint, error) {
	b := plan.batch
	api := endpoint{Cluster: &cluster.Cluster{Env: b.Env, Name: b.Cfg.Name}}
	err := c.do(ctx, "nodes", "Starting "+status.Count(len(b.Cfg.Nodes), "node"), func(ctx context.Context, _ status.Step) (err error) {
		api.server, err = plan.createNodes(ctx)
		if err != nil {
			return err
		}
		if err := api.Refresh(ctx); err != nil {
			return err
		}
		api.Client, api.Dynamic, err = adminClients(b, api.server)
		return err
	})
	if err != nil {
		return api, err
	}
	c.undo.api = &inventory.API{Client: api.Client, Dynamic: api.Dynamic}
	err = steps.Together(ctx, func(ctx context.Context, group *steps.Group) error {
		controlPlane := c.awaitControlPlane(group, plan.site, api.Cluster)
		if restoresData(b.Batch, plan.from) {
			c.start(group, "saved volumes", "Restoring the snapshot's data", func(ctx context.Context, step status.Step) error {
				return restoreData(ctx, b.Imaged, plan.from, plan.saved, step)
			})
		}
		if len(plan.kubelets) > 0 {
			c.start(group, "start of older kubelets", "", func(ctx context.Context, _ status.Step) error {
				return startKubelets(ctx, b, plan.kubelets)
			})
		}
		err := c.do(ctx, "API", "", func(ctx context.Context, _ status.Step) error { return waitAPI(ctx, b, api.server) })
		if err != nil {
			return err
		}
		c.startAddons(group, plan, api.Cluster, network)

		api.kubeconfig, err = controlPlane.Wait()
		if err != nil {
			return err
		}
		// A kubelet may not set these labels on its own node. They must follow kubeadm's.
		err = c.do(ctx, "labels", "", func(ctx context.Context, _ status.Step) error { return b.LabelNodes(ctx, api.Cluster) })
		if err != nil {
			return err
		}
		return c.do(ctx, "kubelets and leaders", "", func(ctx context.Context, step status.Step) error {
			if plan.from != nil { // awaitWorkloads waits for them
				return nil
			}
			return c.awaitConditions(ctx, step, ready.ControlPlane(api.Cluster, api.Nodes(), time.Time{}))
		})
	})
	return api, err
}

// awaitControlPlane waits for the control plane nodes. It then reads the cluster's kubeconfig while
// pods start, to save time at the end.
func (c *creation) awaitControlPlane(group *steps.Group, site *site, opened *cluster.Cluster) *steps.Task[[]byte] {
	b := c.batch
	return steps.Start(group, func(ctx context.Context) ([]byte, error) {
		return steps.Get(ctx, b.Reporter, "control plane", "Starting the control plane", func(ctx context.Context, _ status.Step) ([]byte, error) {
			if err := waitControlPlanes(ctx, b); err != nil {
				return nil, err
			}
			if c.opt.NoKubeconfig && site.preparation == nil {
				return nil, nil
			}
			return opened.Kubeconfig(ctx)
		})
	})
}

// startAddons installs the built-in add-ons and the pod network, and waits for the nodes and DNS.
func (c *creation) startAddons(group *steps.Group, plan *blueprint, opened *cluster.Cluster, network *addon.Job) {
	values := addonValues(plan.batch.Placed, plan.preloaded)
	c.start(group, "add-ons", "", func(ctx context.Context, _ status.Step) error {
		return installBuiltIn(ctx, opened, values, addonspec.Early)
	})
	if network != nil {
		c.start(group, "pod network", "Installing the pod network", func(ctx context.Context, step status.Step) error {
			return installNetwork(ctx, opened, network, values, step)
		})
	}
	title := "Waiting for nodes"
	if expectsDNS(plan.batch) && plan.from == nil {
		title = "Waiting for nodes and DNS"
	}
	dnsRuns := make(chan struct{})
	probe := dnsProbe{api: opened, image: plan.preloaded.busybox, dnsRuns: sync.OnceFunc(func() { close(dnsRuns) })}
	c.start(group, "readiness", title, func(ctx context.Context, step status.Step) error {
		return waitReady(ctx, plan.batch, c.opt, probe, step)
	})
	c.start(group, "storage", "", func(ctx context.Context, _ status.Step) error {
		return installLate(ctx, opened, plan, values, dnsRuns)
	})
}

// start runs a step in the background.
func (c *creation) start(group *steps.Group, name, title string, work steps.Func) {
	group.Go(func(ctx context.Context) error { return c.do(ctx, name, title, work) })
}

// withTimeout returns a context that ends after Options.Wait, or when the container engine's disk
// fills up, a node's container runtime cannot start, or the cluster is deleted.
func (c *creation) withTimeout(ctx context.Context) (limited context.Context, stop func()) {
	ctx, cancel := context.WithTimeoutCause(ctx, c.opt.Wait, cluster.ReadyTimeoutError(c.opt.Wait))
	ctx, fail := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() { fail(watchDisk(ctx, c.batch.Env, c.batch.Cfg)) })
	for _, watch := range []func(context.Context, *provision.Batch) error{watchRuntimes, watchDeletion} {
		watcher.Go(func() {
			if err := watch(ctx, c.batch); err != nil {
				fail(err)
			}
		})
	}
	return ctx, func() {
		cancel()
		watcher.Wait()
	}
}
