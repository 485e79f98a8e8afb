package create

import (
	"context"
	"fmt"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/ops/addon"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

// installLate applies the built-in add-ons that are not required for node readiness. It first waits
// for the DNS pods to run, so that the add-ons do not slow them down, and so that the storage
// provisioner can reach the API server at startup.
func installLate(ctx context.Context, api *cluster.Cluster, plan *blueprint, values addonspec.Values, dnsRuns <-chan struct{}) error {
	if plan.from != nil { // the snapshot already contains the add-ons, including the user's changes to them
		return announceRegistry(ctx, api, plan.batch.Cfg)
	}
	if expectsDNS(plan.batch) {
		select {
		case <-dnsRuns:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	if err := installBuiltIn(ctx, api, values, addonspec.Late); err != nil {
		return err
	}
	return announceRegistry(ctx, api, plan.batch.Cfg)
}

func installBuiltIn(ctx context.Context, api *cluster.Cluster, values addonspec.Values, part addonspec.Part) error {
	table, err := addonspec.Load()
	if err != nil {
		return err
	}
	objects, err := table.BuiltIn(part, values)
	if err != nil {
		return err
	}
	return api.Apply(ctx, objects...)
}

// addonValues returns the template values for add-on manifests.
func addonValues(b *provision.Placed, preloaded preloaded) addonspec.Values {
	return addonspec.Values{
		Images:     map[string]string{"local-path-provisioner": preloaded.provisioner, "busybox": preloaded.busybox},
		PodNetwork: b.Cfg.Networking.CNI == nodespec.OwnNetwork, OCIRuntimes: b.Classes(),
		Cluster: b.Cfg.Name, Kubernetes: b.Facts.Kubernetes, Subnets: b.Facts.Subnets,
		PodSubnets: b.Cfg.Networking.PodSubnets, ServiceSubnets: b.Cfg.Networking.ServiceSubnets,
		SelfSignedKubelets: selfSignedKubelets(b.Cfg),
	}
}

// withoutAddons wraps err to explain that the cluster was kept but its add-ons were not installed.
func withoutAddons(cfg *clusterconfig.Cluster, err error) error {
	if cfg.SimulatedNodes > 0 { // simulated nodes cannot be added later
		return failure.With(fmt.Errorf("cluster %q is ready, but its add-ons or simulated nodes were not installed: %w", cfg.Name, err),
			failure.Hint("run kluster delete %s and create it again", cfg.Name))
	}
	return failure.With(fmt.Errorf("cluster %q is ready, but its add-ons were not installed: %w", cfg.Name, err),
		failure.Hint("install them with: kluster addon install %s --cluster %s", strings.Join(cfg.Addons, " "), cfg.Name))
}

// chooseAddons looks up the requested add-ons, and the pod network if it is one and is not in the snapshot.
func chooseAddons(b *provision.Batch, s *site, from *snapshotfmt.Snapshot) (err error) {
	if len(b.Cfg.Addons) > 0 {
		if s.addons, err = addon.NewJob(b.Env, b.Cfg.Addons); err != nil {
			return err
		}
	}

	network := b.Cfg.Networking
	if nodespec.AddonNetwork(network.CNI) == "" || from != nil {
		return nil
	}
	if s.podNetwork, err = addon.NewJob(b.Env, []string{network.CNI}); err != nil {
		return err
	}
	return s.podNetwork.CheckFamilies(network.PodSubnets)
}

// fetchAddons downloads or builds the artifacts of the requested add-ons. Its result is nil if there
// are none.
func (c *creation) fetchAddons(background *steps.Group, job *addon.Job) *steps.Task[*addon.Job] {
	start := steps.Start[*addon.Job]
	if c.opt.KeepReady { // the cluster is useful without its add-ons
		start = steps.Try[*addon.Job]
	}
	task := start(background, func(ctx context.Context) (*addon.Job, error) {
		return job, c.fetchArtifacts(ctx, job, "artifacts of add-ons", "Preparing add-ons")
	})
	c.undo.closeJobLater(task)
	return task
}

func (c *creation) fetchArtifacts(ctx context.Context, job *addon.Job, name, title string) error {
	if job == nil {
		return nil
	}
	return c.do(ctx, name, title, func(ctx context.Context, step status.Step) error {
		return job.Prepare(ctx, job.Refs, step)
	})
}

// installChosen installs the add-ons that the user requested. It restarts the Options.Wait timeout,
// which may have expired while the add-ons' images were being built.
func (c *creation) installChosen(ctx context.Context, plan *blueprint, api *cluster.Cluster, addons *steps.Task[*addon.Job]) error {
	job, err := addons.Wait()
	if err != nil || job == nil {
		return err
	}
	c.undo.installing = true
	return c.do(ctx, "chosen add-ons", "Installing add-ons", func(ctx context.Context, step status.Step) error {
		ctx, cancel := context.WithTimeoutCause(ctx, c.opt.Wait, cluster.ReadyTimeoutError(c.opt.Wait))
		defer cancel()
		values := addonValues(plan.batch.Placed, plan.preloaded)
		if err := install(ctx, api, job, values, step); err != nil {
			return err
		}
		if c.batch.Cfg.SimulatedNodes == 0 {
			return nil
		}
		return addon.Simulate(ctx, api.Client, values, c.batch.Cfg.SimulatedNodes, step)
	})
}

// install loads a job's images into the nodes and installs its add-ons.
func install(ctx context.Context, api *cluster.Cluster, j *addon.Job, values addonspec.Values, step status.Step) error {
	j.Client = api.Dynamic
	j.Nodes = api.Nodes()
	if err := j.Load(ctx, step); err != nil {
		return err
	}
	return j.Install(ctx, values, step)
}
