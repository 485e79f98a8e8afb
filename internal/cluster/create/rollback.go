package create

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/steps"
	"github.com/kluster-project/kluster/internal/wait"
	"github.com/kluster-project/kluster/provider"
)

// fail gathers evidence, rolls back, and returns err with both noted. Nothing stays of a
// create that failed, so that the next one of that name can begin.
func (c *creation) fail(ctx context.Context, err error) error {
	if !c.made {
		return err
	}
	deleted := ctx.Err() == nil && c.IsDeleted(ctx)
	switch {
	case deleted:
		err = fmt.Errorf("cluster %q was deleted while it was being created: %w", c.Cfg.Name, err)
	case c.kept:
		return c.withoutAddons(err)
	case c.restored.usable && ctx.Err() == nil:
		return fmt.Errorf("cluster %q is restored and stays, but not all of its pods are back: %w", c.Cfg.Name, err)
	case ctx.Err() == nil:
		if _, late := errors.AsType[*steps.TimeoutError](err); late && !c.opt.Retain {
			err = failure.With(err, failure.Hint("--retain keeps the nodes for debugging"))
		}
		err = c.withEvidence(ctx, c.withSpace(ctx, err))
	}
	if c.opt.Retain && !deleted {
		return fmt.Errorf("%w\n(kept as asked; remove it with: kluster delete %s)", err, c.Cfg.Name)
	}
	clean, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTime)
	defer cancel()
	done := c.Reporter.Start("removing what was made", 0)
	rerr := c.rollback(clean)
	done(rerr)
	return errors.Join(err, rerr)
}

func (c *creation) rollback(ctx context.Context) error {
	err := errors.Join(c.removeKubeconfig(ctx), c.removeMade(ctx), c.releaseImages(ctx))
	if err != nil {
		return fmt.Errorf("rolling back (kluster delete %s goes on with it): %w", c.Cfg.Name, err)
	}
	return nil
}

// removeMade removes what this create has made.
func (c *creation) removeMade(ctx context.Context) error {
	remove := func() error { return c.Provider.Remove(ctx, provider.Selector{nodespec.LabelCreation: c.ID}) }
	err := remove()
	if !errors.Is(err, provider.ErrUnavailable) {
		return err
	}
	c.Reporter.Note("the engine does not answer; waiting %v for it", engineBack)
	for until := time.Now().Add(engineBack); errors.Is(err, provider.ErrUnavailable) && time.Now().Before(until); err = remove() {
		if !wait.For(ctx, engineLook) {
			return errors.Join(context.Cause(ctx), err)
		}
	}
	return err
}
