package create

import (
	"context"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/checkpoint"
)

// saveCheckpoint records the state that "kluster reset" returns to. A failure is only a warning,
// because the cluster works without it, and one with an external etcd cannot have it.
func (c *creation) saveCheckpoint(ctx context.Context, site *site) error {
	b := c.batch
	return c.do(ctx, "checkpoint", "", func(ctx context.Context, _ status.Step) error {
		bounded, cancel := context.WithTimeout(ctx, c.opt.Wait)
		defer cancel()
		mayRunOperators := site.preparation != nil && site.preparation.InstallsObjects()
		err := checkpoint.SaveCreated(bounded, b.Env, b.Cfg.Name, mayRunOperators)
		if err != nil && ctx.Err() == nil {
			b.Reporter.Note("warning: could not save checkpoint %q, which kluster reset and pools need: %v", checkpoint.Created, err)
		}
		if c.undo.keep == keepWithoutAddons || c.undo.keep == keepUnprepared { // the cluster is complete, so ignore Ctrl-C
			return nil
		}
		return context.Cause(ctx)
	})
}
