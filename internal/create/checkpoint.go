package create

import (
	"context"

	"github.com/kluster-project/kluster/internal/checkpoint"
)

// saveCheckpoint records the state that "kluster reset" returns to. A failure is only a warning,
// because the cluster works without it, and one with an external etcd cannot have it.
func (c *creation) saveCheckpoint(ctx context.Context) error {
	bounded, cancel := context.WithTimeout(ctx, c.opt.Wait)
	defer cancel()
	mayRunOperators := c.prepares() && c.preparation.InstallsObjects()
	err := checkpoint.SaveCreated(bounded, c.Env, c.Cfg.Name, mayRunOperators)
	if err != nil && ctx.Err() == nil {
		c.Reporter.Note("warning: could not save checkpoint %q, which kluster reset and pools need: %v", checkpoint.Created, err)
	}
	if c.kept { // the cluster is complete and will be kept, so ignore Ctrl-C
		return nil
	}
	return context.Cause(ctx)
}
