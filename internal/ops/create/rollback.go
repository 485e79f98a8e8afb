package create

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/imagevolume"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/evidence/inventory"
	"github.com/kluster-project/kluster/internal/ops/addon"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// undo records what the steps have done, for the cleanup and the rollback.
type undo struct {
	created    bool           // there may be containers or networks
	kubeconfig string         // the file that may have the cluster's entry
	facts      cluster.Facts  // names the volumes with a snapshot's images
	api        *inventory.API // for the logs; nil until the nodes have started
	installing bool           // the cluster is ready, and its add-ons or prepare section have begun
	keep       keep
	images     *steps.Task[unpacking]
	closers    []func()
}

// keep is the reason why a cluster stays although its create fails.
type keep int

const (
	keepNothing keep = iota
	keepWithoutAddons
	keepUnprepared
	keepComplete
)

func (u *undo) closeLater(closer func()) { u.closers = append(u.closers, closer) }

func (u *undo) closeJobLater(task *steps.Task[*addon.Job]) {
	u.closeLater(func() {
		job, _ := task.Wait() // even a failed job holds files
		job.Close()
	})
}

func (u *undo) unpacked() unpacking {
	if u.images == nil {
		return unpacking{}
	}
	left, _ := u.images.Wait() // the create has reported any error
	return left
}

// closeAll releases the temporary files and containers of the steps.
func (u *undo) closeAll() error {
	for _, closer := range u.closers {
		closer()
	}
	return errors.Join(xslices.Map(u.unpacked().helpers, func(h *nodeimages.Helper) error { return h.Remove() })...)
}

// fail collects logs, rolls back, and returns err with the details added. The rollback removes
// everything, so that the cluster name can be reused.
func (c *creation) fail(ctx context.Context, err error) error {
	if !c.undo.created {
		return err
	}
	b := c.batch
	interrupted := ctx.Err() != nil
	deleted := !interrupted && b.IsDeleted(ctx, err)
	switch {
	case deleted:
		err = fmt.Errorf("cluster %q was deleted while it was being created: %w", b.Cfg.Name, err)
	case c.undo.keep == keepComplete:
		return fmt.Errorf("cluster %q is ready and was kept: %w", b.Cfg.Name, err)
	case c.undo.keep == keepUnprepared:
		return unprepared(b.Cfg, err)
	case c.undo.keep == keepWithoutAddons:
		return withoutAddons(b.Cfg, err)
	case !interrupted && c.undo.installing && c.opt.OnInstallFailure != nil:
		c.opt.OnInstallFailure(ctx, err)
	case !interrupted:
		if _, late := errors.AsType[*steps.TimeoutError](err); late && !c.opt.Retain {
			err = failure.With(err, failure.FlagHint("retain", "use --retain to keep the nodes for debugging"))
		}
		err = withLogs(ctx, b, c.undo.api, withDiskFull(ctx, b.Env, b.Cfg, err))
	}
	if c.opt.Retain && !deleted {
		return fmt.Errorf("%w\n(the nodes were retained; remove them with: kluster delete %s)", err, b.Cfg.Name)
	}
	clean, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTimeout)
	defer cancel()
	done := b.Reporter.Start("Rolling back", 0)
	rollbackErr := c.rollback(clean)
	done(rollbackErr)
	return errors.Join(err, rollbackErr)
}

func (c *creation) rollback(ctx context.Context) error {
	b := c.batch
	var errs []error
	if c.undo.kubeconfig != "" {
		errs = append(errs, cluster.RemoveEntry(ctx, b.Env, []string{c.undo.kubeconfig}, b.Cfg.Name, []string{b.ID}))
	}
	errs = append(errs, removeCreated(ctx, b), imagevolume.Release(ctx, b.Provider, c.undo.facts))
	if volume := c.undo.unpacked().partial; volume != "" {
		errs = append(errs, b.Provider.Abilities().Volumes.RemoveUnused(ctx, volume))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("rolling back (run kluster delete %s to finish the cleanup): %w", b.Cfg.Name, err)
	}
	return nil
}

// removeCreated removes everything that this Run call created in the container engine. It retries
// while the engine is unreachable.
func removeCreated(ctx context.Context, b *provision.Batch) error {
	remove := func() error { return b.Provider.Remove(ctx, provider.Selector{nodespec.LabelCreation: b.ID}) }
	err := remove()
	if !errors.Is(err, provider.ErrUnavailable) {
		return err
	}
	b.Reporter.Note("the container engine is not responding; waiting up to %v", engineRestartTimeout)
	for until := time.Now().Add(engineRestartTimeout); errors.Is(err, provider.ErrUnavailable) && time.Now().Before(until); err = remove() {
		if !wait.For(ctx, enginePollInterval) {
			return errors.Join(context.Cause(ctx), err)
		}
	}
	return err
}

const (
	// engineRestartTimeout is how long a rollback waits for an unreachable container engine.
	// Without the wait, the half-created cluster would reappear when the engine restarts.
	engineRestartTimeout = time.Minute
	enginePollInterval   = 500 * time.Millisecond
)
