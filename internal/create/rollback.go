package create

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// fail collects logs, rolls back, and returns err with the details added. The rollback removes
// everything, so that the cluster name can be reused.
func (c *creation) fail(ctx context.Context, err error) error {
	if !c.created {
		return err
	}
	deleted := ctx.Err() == nil && c.IsDeleted(ctx)
	switch {
	case deleted:
		err = fmt.Errorf("cluster %q was deleted while it was being created: %w", c.Cfg.Name, err)
	case c.keptUnprepared, c.kept && c.prepares(): // if an add-on failed, Cfg.Prepare was never applied
		return c.unprepared(err)
	case c.kept:
		return c.withoutAddons(err)
	case c.restored.usable && ctx.Err() == nil:
		return fmt.Errorf("cluster %q was restored and kept, but some of its pods did not recover: %w", c.Cfg.Name, err)
	case ctx.Err() == nil:
		if _, late := errors.AsType[*steps.TimeoutError](err); late && !c.opt.Retain {
			err = failure.With(err, failure.Hint("use --retain to keep the nodes for debugging"))
		}
		err = c.withLogs(ctx, c.withDiskFull(ctx, err))
	}
	if c.opt.Retain && !deleted {
		return fmt.Errorf("%w\n(the nodes were retained; remove them with: kluster delete %s)", err, c.Cfg.Name)
	}
	clean, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTimeout)
	defer cancel()
	done := c.Reporter.Start("Rolling back", 0)
	rerr := c.rollback(clean)
	done(rerr)
	return errors.Join(err, rerr)
}

func (c *creation) rollback(ctx context.Context) error {
	err := errors.Join(c.removeKubeconfig(ctx), c.removeCreated(ctx), c.releaseImages(ctx))
	if err != nil {
		return fmt.Errorf("rolling back (run kluster delete %s to finish the cleanup): %w", c.Cfg.Name, err)
	}
	return nil
}

// removeCreated removes everything that this Run call created in the container engine. It retries
// while the engine is unreachable.
func (c *creation) removeCreated(ctx context.Context) error {
	remove := func() error { return c.Provider.Remove(ctx, provider.Selector{nodespec.LabelCreation: c.ID}) }
	err := remove()
	if !errors.Is(err, provider.ErrUnavailable) {
		return err
	}
	c.Reporter.Note("the container engine is not responding; waiting up to %v", engineRestartTimeout)
	for until := time.Now().Add(engineRestartTimeout); errors.Is(err, provider.ErrUnavailable) && time.Now().Before(until); err = remove() {
		if !wait.For(ctx, enginePollInterval) {
			return errors.Join(context.Cause(ctx), err)
		}
	}
	return err
}
