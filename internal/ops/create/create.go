package create

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/trace"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

// Options configures Run and Check.
type Options struct {
	Config *clusterconfig.Cluster
	// ID identifies this attempt to create the cluster, in container labels. It is random if empty.
	ID string
	// Wait limits the time from starting the nodes until the cluster is ready.
	Wait time.Duration
	// ReadyLimit, if set, is a soft timeout for the cluster to become ready. When it expires, Run
	// warns and continues instead of failing.
	ReadyLimit time.Duration
	// Retain keeps the nodes of a failed create for debugging.
	Retain bool
	// KeepReady skips the rollback if the cluster is already ready when a later step fails or is
	// interrupted, such as installing add-ons or applying the configuration's "prepare" section.
	KeepReady bool
	// KeepUnready returns a cluster that is not ready, or has lost workloads of its snapshot, with that outcome.
	// Otherwise that is a failure.
	KeepUnready bool
	// PrepareWait, if set, replaces Wait as the limit for the "prepare" section.
	PrepareWait time.Duration
	// OnInstallFailure, if set, is called before the rollback if the cluster is ready but its add-ons
	// or its "prepare" section fail. Run then leaves collecting the logs to it.
	OnInstallFailure func(ctx context.Context, err error)
	// Kubeconfig is the file to merge the cluster's entry into. If empty, the default kubeconfig is
	// used.
	Kubeconfig string
	// NoKubeconfig skips updating any kubeconfig file.
	NoKubeconfig bool
	// From, if set, is the snapshot to restore. The cluster reuses the snapshot's CAs unless NewCA
	// is set.
	From  *snapshotfmt.Snapshot
	NewCA bool
}

// Created is the result of Run.
type Created struct {
	*cluster.Summary
	outcome.Outcome
}

// creation is one attempt to create a cluster. Only the goroutine that calls Run changes it.
type creation struct {
	batch   *provision.Batch
	opt     Options
	undo    undo
	outcome outcome.Outcome
}

// Run creates a cluster and waits until it is ready and its add-ons are installed. On failure it
// removes everything it created, unless Options.Retain or Options.KeepReady applies.
func Run(ctx context.Context, env *cluster.Env, opt Options) (Created, error) {
	self, err := clusterlock.ThisProcess()
	if err != nil {
		return Created{}, err
	}
	// Lock the cache so that a concurrent prune cannot remove the node image. Ignore errors: if the
	// cache cannot be locked, it cannot be pruned either.
	if release, err := cache.UseCache(ctx, env.CacheDir); err == nil {
		defer release()
	}
	cfg := *opt.Config
	b := provision.New(traced(ctx, env), &cfg)
	b.ID = cmp.Or(opt.ID, rand.Text())
	b.Labels = map[string]string{nodespec.LabelCluster: cfg.Name, nodespec.LabelCreation: b.ID, nodespec.LabelCreator: self.String()}

	// The lease on the load balancer tells other processes that this create is alive.
	balancer := provider.Selector{nodespec.LabelCluster: cfg.Name, nodespec.LabelCreation: b.ID, nodespec.LabelRole: string(nodespec.RoleLoadBalancer)}
	release := clusterlock.Hold(ctx, env, balancer, nil)
	defer release()

	c := &creation{batch: b, opt: opt}
	var summary *cluster.Summary
	err = steps.Together(ctx, func(ctx context.Context, background *steps.Group) (err error) {
		summary, err = c.create(ctx, background)
		return err
	})
	err = errors.Join(err, c.undo.closeAll())
	trace.FromContext(ctx).Finish() // keep log collection and rollback out of the trace
	if err != nil {
		return Created{}, c.fail(ctx, err)
	}
	return Created{summary, c.outcome}, nil
}

// create is the whole of a create, in order. Downloads and other slow work start in the background
// as early as possible, and are awaited where they are needed.
func (c *creation) create(ctx context.Context, background *steps.Group) (*cluster.Summary, error) {
	site, err := c.checkHost(ctx)
	if err != nil {
		return nil, err
	}
	addons := c.fetchAddons(background, site.addons)
	podNetwork := c.fetchPodNetwork(background, site.podNetwork)
	savedEtcd := c.readSnapshot(background)

	if site.preparation != nil {
		if err := site.preparation.PullImages(ctx); err != nil {
			return nil, err
		}
	}
	imaged, found, err := c.prepareImages(ctx, site)
	if err != nil {
		return nil, err
	}
	placed, err := c.reserveName(ctx, imaged, site)
	if err != nil {
		return nil, err
	}
	savedImages := c.unpackImages(background, placed)
	if err := c.createNetwork(ctx, placed, site); err != nil {
		return nil, err
	}
	registries := c.startRegistries(background, placed)
	plan, err := c.renderNodes(ctx, placed, site, found, savedEtcd)
	if err != nil {
		return nil, err
	}

	network, err := podNetwork.Wait()
	if err != nil {
		return nil, err
	}
	if _, err := savedImages.Wait(); err != nil {
		return nil, err
	}
	endTurn, err := c.awaitTurn(ctx, site)
	if err != nil {
		return nil, err
	}
	defer endTurn()

	// The timeout starts here, because the steps above can take minutes.
	limited, stop := c.withTimeout(ctx)
	defer stop()
	api, err := c.startCluster(limited, plan, network)
	if err != nil {
		return nil, err
	}
	if _, err := registries.Wait(); err != nil {
		return nil, err
	}
	endTurn()

	warnOfUnusedSettings(ctx, c.batch)
	if err := recordLoaded(ctx, c.batch, c.opt.From); err != nil {
		return nil, err
	}
	if err := c.publish(ctx, site, api); err != nil {
		return nil, err
	}
	if err := c.awaitWorkloads(limited, plan, api.Cluster); err != nil {
		return nil, err
	}
	if err := c.restorePorts(ctx); err != nil {
		return nil, err
	}
	if err := c.outcome.Err("the nodes have started", nil); err != nil && !c.opt.KeepUnready {
		return nil, err
	}
	if err := c.installChosen(ctx, plan, api.Cluster, addons); err != nil {
		return nil, err
	}
	if err := c.prepareCluster(ctx, site, api); err != nil {
		return nil, err
	}
	if err := c.saveCheckpoint(ctx, plan); err != nil {
		return nil, err
	}
	summary, err := summarize(ctx, placed, site, c.opt.From, api.server)
	return summary, steps.WithCause(ctx, err)
}

// Steps returns, in order, the names of the steps that run for every cluster.
func Steps() []string {
	return []string{
		"host", "node image", "name", "network", "certificates", "nodes", "control plane", "API", "add-ons", "readiness", "storage", "labels",
		"kubelets and leaders", "kubeconfig", "checkpoint",
	}
}

// do runs a named step. It is hidden if it has no title.
func (c *creation) do(ctx context.Context, name, title string, work steps.Func) error {
	return steps.Do(ctx, c.batch.Reporter, name, title, work)
}
