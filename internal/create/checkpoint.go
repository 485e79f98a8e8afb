package create

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/checkpoint"
)

// saveCheckpoint records the state that "kluster reset" returns to. A failure is only a warning,
// because the cluster works without it, and one with an external etcd cannot have it.
func (c *creation) saveCheckpoint(ctx context.Context, site *site) error {
	b := c.batch
	if c.opt.KeepReady && (site.preparation != nil || len(b.Cfg.Addons) > 0) {
		c.undo.keep = keepComplete
	}
	var title string
	var finished []*corev1.Pod
	mayRunOperators := site.preparation != nil && site.preparation.InstallsObjects()
	if mayRunOperators {
		title, finished = "Waiting for objects to settle", site.preparation.FinishedPods()
	}
	err := c.do(ctx, "checkpoint", title, func(ctx context.Context, _ status.Step) error {
		bounded, cancel := context.WithTimeout(ctx, c.opt.Wait)
		defer cancel()
		err := checkpoint.SaveCreated(bounded, b.Env, b.Cfg.Name, mayRunOperators, finished)
		if err != nil && ctx.Err() == nil {
			b.Reporter.Note("warning: could not save checkpoint %q, which kluster reset and pools need: %v", checkpoint.Created, err)
		}
		return context.Cause(ctx)
	})
	if err == nil || c.undo.keep != keepComplete {
		return err
	}
	return failure.With(fmt.Errorf("checkpoint %q was not saved: %w", checkpoint.Created, context.Cause(ctx)),
		failure.Hint("to use kluster reset, save one: kluster checkpoint --cluster %s", b.Cfg.Name))
}
