package create

import (
	"context"
	"log/slog"

	"github.com/kluster-project/kluster/internal/checkpoint"
)

// saveCheckpoint records the state that "kluster reset" returns to. Errors are only logged, because
// some clusters, such as those with an external etcd, do not support checkpoints.
func (c *creation) saveCheckpoint(ctx context.Context) error {
	bounded, cancel := context.WithTimeout(ctx, c.opt.Wait)
	defer cancel()
	if err := checkpoint.SaveCreated(bounded, c.Env, c.Cfg.Name); err != nil {
		slog.Debug("no checkpoint was saved", "error", err)
	}
	if c.kept { // the cluster is complete and will be kept, so ignore Ctrl-C
		return nil
	}
	return context.Cause(ctx)
}
