package create

import (
	"cmp"
	"context"
	"fmt"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/logs"
	"github.com/kluster-project/kluster/internal/ops/prepare"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// prepareCluster installs the images, manifests and charts in the configuration's "prepare"
// section. It restarts the Options.Wait timeout.
func (c *creation) prepareCluster(ctx context.Context, site *site, api endpoint) error {
	if site.preparation == nil {
		return nil
	}
	b := c.batch
	limit := cmp.Or(c.opt.PrepareWait, c.opt.Wait)
	c.undo.installing = true
	return c.do(ctx, "prepare", "Preparing the cluster", func(ctx context.Context, step status.Step) error {
		ctx, cancel := context.WithTimeoutCause(ctx, limit, cluster.ReadyTimeoutError(limit))
		defer cancel()
		err := site.preparation.Run(ctx, prepare.Target{Nodes: api.Nodes(), Client: api.Client, Dynamic: api.Dynamic, Kubeconfig: api.kubeconfig}, step)
		if err != nil && c.opt.KeepReady {
			c.undo.keep = keepUnprepared
		}
		return logs.HideSecrets(ctx, b.Env, b.Cfg.Name, steps.WithCause(ctx, err))
	})
}

func unprepared(cfg *clusterconfig.Cluster, err error) error {
	return failure.With(fmt.Errorf("cluster %q is running and was kept, but applying the prepare section of its config failed: %w", cfg.Name, err),
		failure.Hint("inspect it with: kluster kubectl --cluster %s get pods -A", cfg.Name),
		failure.Hint("to try again, run kluster delete %s and create it again", cfg.Name))
}
