package create

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/addons"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/addon"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
)

// installAddons applies those of kluster's own additions that nodes need.
func (c *creation) installAddons(ctx context.Context) error {
	return c.installBuiltIn(ctx, addons.Early)
}

// installLate applies the others when the pods of cluster DNS run. Before, theirs
// would only take processors from these; after, there is a time of little work
// until the first readiness probe, and a provisioner that starts now finds the API.
func (c *creation) installLate(ctx context.Context) error {
	if c.restores() { // it has them, with what the user has changed
		return c.announceRegistry(ctx)
	}
	if c.provesDNS() {
		select {
		case <-c.dnsRuns:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	if err := c.installBuiltIn(ctx, addons.Late); err != nil {
		return err
	}
	return c.announceRegistry(ctx)
}

func (c *creation) installBuiltIn(ctx context.Context, part addons.Part) error {
	table, err := addons.Load()
	if err != nil {
		return err
	}
	objects, err := table.BuiltIn(part, c.addonValues())
	if err != nil {
		return err
	}
	for _, o := range objects {
		if err := c.Apply(ctx, o); err != nil {
			return err
		}
	}
	return nil
}

// addonValues are what the manifests of add-ons depend on.
func (c *creation) addonValues() addons.Values {
	return addons.Values{
		Images:     map[string]string{"local-path-provisioner": c.images.provisioner, "busybox": c.images.busybox},
		PodNetwork: c.Cfg.Networking.CNI == nodespec.OwnNetwork, OCIRuntimes: c.Classes(),
		Cluster: c.Cfg.Name, Kubernetes: c.Facts.Kubernetes, Subnets: c.Facts.Subnets,
		PodSubnets: c.Cfg.Networking.PodSubnets, ServiceSubnets: c.Cfg.Networking.ServiceSubnets,
		SelfSignedKubelets: c.selfSignedKubelets(),
	}
}

// handOver is the step of a create that makes the cluster its user's. Add-ons may take
// many minutes more, so that they are told of.
func (c *creation) handOver(ctx context.Context, step status.Step) error {
	c.endTurn()
	if err := c.writeKubeconfig(ctx, step); err != nil || !c.opt.KeepReady {
		return err
	}
	if c.restored.usable = c.restores(); len(c.Cfg.Addons) == 0 {
		return nil
	}
	c.kept = true
	c.Reporter.Note("cluster %q can be used, by context %s; its add-ons follow (%s), and Ctrl-C leaves the cluster",
		c.Cfg.Name, c.kubeContext(), strings.Join(c.Cfg.Addons, ", "))
	return nil
}

// withoutAddons is the error of a create that leaves a cluster whose add-ons are not there.
func (c *creation) withoutAddons(err error) error {
	if c.Cfg.SimulatedNodes > 0 { // which only a create makes
		return failure.With(fmt.Errorf("cluster %q is ready, but lacks add-ons or simulated nodes: %w", c.Cfg.Name, err),
			failure.Hint("run kluster delete %s and create it again", c.Cfg.Name))
	}
	return failure.With(fmt.Errorf("cluster %q is ready, but without its add-ons: %w", c.Cfg.Name, err),
		failure.Hint("go on with: kluster addon install %s --cluster %s", strings.Join(c.Cfg.Addons, " "), c.Cfg.Name))
}

// prepareAddons is the step of a create that gets what add-ons need.
func (c *creation) prepareAddons(ctx context.Context, step status.Step) (err error) {
	if c.addons, err = addon.New(c.Manager).NewJob(c.Cfg.Addons); err != nil {
		return err
	}
	return c.addons.Prepare(ctx, c.addons.Refs, step)
}

// installChosen installs the add-ons that were asked for, within Options.Wait from
// now: their images may have taken longer to build.
func (c *creation) installChosen(ctx context.Context, step status.Step) error {
	ctx, cancel := context.WithTimeoutCause(ctx, c.opt.Wait, cluster.LateReady(c.opt.Wait))
	defer cancel()
	if err := c.install(ctx, c.addons, step); err != nil || c.Cfg.SimulatedNodes == 0 {
		return err
	}
	return addon.Simulate(ctx, c.Client, c.addonValues(), c.Cfg.SimulatedNodes, step)
}

// install brings add-ons into the new cluster.
func (c *creation) install(ctx context.Context, j *addon.Job, step status.Step) error {
	j.Client = c.Dynamic
	j.Nodes = slices.DeleteFunc(slices.Collect(maps.Values(c.Nodes)), cluster.IsLoadBalancer)
	if err := j.Load(ctx, step); err != nil {
		return err
	}
	return j.Install(ctx, c.addonValues(), step)
}
