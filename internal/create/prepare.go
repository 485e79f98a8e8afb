package create

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/prepare"
)

// checkPrepare validates the "prepare" section of the cluster configuration.
func (c *creation) checkPrepare(ctx context.Context) (err error) {
	c.preparation, err = prepare.NewJob(ctx, c.Env, c.Cfg.Prepare)
	return err
}

func (c *creation) prepares() bool { return c.preparation != nil }

// prepareCluster installs the images, manifests and charts in the configuration's "prepare"
// section. It restarts the Options.Wait timeout.
func (c *creation) prepareCluster(ctx context.Context, step status.Step) error {
	ctx, cancel := context.WithTimeoutCause(ctx, c.opt.Wait, cluster.ReadyTimeoutError(c.opt.Wait))
	defer cancel()
	nodes := slices.DeleteFunc(slices.Collect(maps.Values(c.Nodes)), cluster.IsLoadBalancer)
	err := c.preparation.Run(ctx, prepare.Target{Nodes: nodes, Client: c.Client, Dynamic: c.Dynamic, Kubeconfig: c.entry}, step)
	c.keptUnprepared = err != nil && c.opt.KeepReady
	return steps.WithCause(ctx, err)
}

func (c *creation) unprepared(err error) error {
	return failure.With(fmt.Errorf("cluster %q is running and was kept, but applying the prepare section of its config failed: %w", c.Cfg.Name, err),
		failure.Hint("inspect it with: kluster kubectl --cluster %s get pods -A", c.Cfg.Name),
		failure.Hint("to try again, run kluster delete %s and create it again", c.Cfg.Name))
}
