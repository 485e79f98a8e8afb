package create

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/addon"
	"github.com/kluster-project/kluster/internal/addon/addonspec"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
)

// installAddons applies the built-in add-ons that nodes need to become Ready.
func (c *creation) installAddons(ctx context.Context) error {
	return c.installBuiltIn(ctx, addonspec.Early)
}

// installLate applies the built-in add-ons that are not required for node readiness. It first waits
// for the DNS pods to run, so that the add-ons do not slow them down, and so that the storage
// provisioner can reach the API server at startup.
func (c *creation) installLate(ctx context.Context) error {
	if c.restores() { // the snapshot already contains the add-ons, including the user's changes to them
		return c.announceRegistry(ctx)
	}
	if c.expectsDNS() {
		select {
		case <-c.dnsRuns:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	if err := c.installBuiltIn(ctx, addonspec.Late); err != nil {
		return err
	}
	return c.announceRegistry(ctx)
}

func (c *creation) installBuiltIn(ctx context.Context, part addonspec.Part) error {
	table, err := addonspec.Load()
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

// addonValues returns the template values for add-on manifests.
func (c *creation) addonValues() addonspec.Values {
	return addonspec.Values{
		Images:     map[string]string{"local-path-provisioner": c.images.provisioner, "busybox": c.images.busybox},
		PodNetwork: c.Cfg.Networking.CNI == nodespec.OwnNetwork, OCIRuntimes: c.Classes(),
		Cluster: c.Cfg.Name, Kubernetes: c.Facts.Kubernetes, Subnets: c.Facts.Subnets,
		PodSubnets: c.Cfg.Networking.PodSubnets, ServiceSubnets: c.Cfg.Networking.ServiceSubnets,
		SelfSignedKubelets: c.selfSignedKubelets(),
	}
}

// publishCluster writes the kubeconfig and tells the user that the cluster is already usable,
// because installing add-ons can take several more minutes.
func (c *creation) publishCluster(ctx context.Context, step status.Step) error {
	c.endTurn()
	if err := c.writeKubeconfig(ctx, step); err != nil || !c.opt.KeepReady {
		return err
	}
	if c.restored.usable = c.restores(); len(c.Cfg.Addons) == 0 {
		return nil
	}
	c.kept = true
	c.Reporter.Note("cluster %q is ready to use with context %s; now installing add-ons (%s); Ctrl-C will not delete the cluster",
		c.Cfg.Name, c.kubeContext(), strings.Join(c.Cfg.Addons, ", "))
	return nil
}

// withoutAddons wraps err to explain that the cluster was kept but its add-ons were not installed.
func (c *creation) withoutAddons(err error) error {
	if c.Cfg.SimulatedNodes > 0 { // simulated nodes cannot be added later
		return failure.With(fmt.Errorf("cluster %q is ready, but its add-ons or simulated nodes were not installed: %w", c.Cfg.Name, err),
			failure.Hint("run kluster delete %s and create it again", c.Cfg.Name))
	}
	return failure.With(fmt.Errorf("cluster %q is ready, but its add-ons were not installed: %w", c.Cfg.Name, err),
		failure.Hint("install them with: kluster addon install %s --cluster %s", strings.Join(c.Cfg.Addons, " "), c.Cfg.Name))
}

// prepareAddons downloads or builds the artifacts of the requested add-ons.
func (c *creation) prepareAddons(ctx context.Context, step status.Step) (err error) {
	if c.addons, err = addon.NewJob(c.Env, c.Cfg.Addons); err != nil {
		return err
	}
	return c.addons.Prepare(ctx, c.addons.Refs, step)
}

// installChosen installs the add-ons that the user requested. It restarts the Options.Wait timeout,
// which may have expired while the add-ons' images were being built.
func (c *creation) installChosen(ctx context.Context, step status.Step) error {
	ctx, cancel := context.WithTimeoutCause(ctx, c.opt.Wait, cluster.ReadyTimeoutError(c.opt.Wait))
	defer cancel()
	if err := c.install(ctx, c.addons, step); err != nil || c.Cfg.SimulatedNodes == 0 {
		return err
	}
	return addon.Simulate(ctx, c.Client, c.addonValues(), c.Cfg.SimulatedNodes, step)
}

// install loads a job's images into the nodes and installs its add-ons.
func (c *creation) install(ctx context.Context, j *addon.Job, step status.Step) error {
	j.Client = c.Dynamic
	j.Nodes = slices.DeleteFunc(slices.Collect(maps.Values(c.Nodes)), cluster.IsLoadBalancer)
	if err := j.Load(ctx, step); err != nil {
		return err
	}
	return j.Install(ctx, c.addonValues(), step)
}
