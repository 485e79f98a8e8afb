package create

import (
	"context"
	"fmt"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/ops/reset"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// saveCheckpoint records the state that "kluster reset" returns to. A failure is only a warning,
// because the cluster works without it, and one with an external etcd cannot have it.
func (c *creation) saveCheckpoint(ctx context.Context, plan *blueprint) error {
	b, site := c.batch, plan.site
	if c.opt.KeepReady && (site.preparation != nil || len(b.Cfg.Addons) > 0) {
		c.undo.keep = keepComplete
	}
	var title string
	created := reset.Creation{Config: b.Cfg, NodeConfs: map[string]nodespec.Node{}}
	for _, n := range b.Cfg.Nodes {
		created.NodeConfs[n.Name] = plan.nodeConf(n)
	}
	if site.preparation != nil && site.preparation.InstallsObjects() {
		title = "Waiting for objects to settle"
		created.MayRunOperators, created.Finished = true, site.preparation.FinishedPods()
	}
	err := c.do(ctx, "checkpoint", title, func(ctx context.Context, _ status.Step) error {
		bounded, cancel := context.WithTimeout(ctx, c.opt.Wait)
		defer cancel()
		err := reset.SaveCreated(bounded, b.Env, created)
		if err != nil && ctx.Err() == nil {
			b.Reporter.Note("warning: could not save checkpoint %q, which kluster reset and pools need: %v", reset.Created, err)
		}
		return context.Cause(ctx)
	})
	if err == nil || c.undo.keep != keepComplete {
		return err
	}
	return failure.With(fmt.Errorf("checkpoint %q was not saved: %w", reset.Created, context.Cause(ctx)),
		failure.Hint("to use kluster reset, save one: kluster checkpoint --cluster %s", b.Cfg.Name))
}
