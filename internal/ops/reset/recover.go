package reset

import (
	"cmp"
	"context"
	"errors"
	"log/slog"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/fault"
	"github.com/kluster-project/kluster/internal/spec/changespec"
)

// This file handles a cluster in which a swap or an upgrade has not finished.

// inspectOrRecover looks for an unfinished change while it inspects the cluster, because there is rarely one.
func (r *reset) inspectOrRecover(ctx context.Context, loadSource loader) error {
	errUnfinished := errors.New("a change is unfinished")
	group, untilFound := errgroup.WithContext(ctx)
	env, name := r.target.Env, r.target.Name
	group.Go(func() error {
		hasRecord, err := change.HasRecord(ctx, env, name)
		if err == nil && hasRecord {
			return errUnfinished
		}
		return err
	})
	var inspectErr error
	group.Go(func() error {
		inspectErr = r.inspect(untilFound, loadSource)
		return nil
	})

	err := group.Wait()
	if !errors.Is(err, errUnfinished) {
		return cmp.Or(err, inspectErr)
	}
	if err := r.recoverChange(ctx, loadSource); err != nil {
		return err
	}
	return r.inspect(ctx, loadSource)
}

// recoverChange finishes or undoes an unfinished swap or upgrade. A pool replaces such a cluster.
func (r *reset) recoverChange(ctx context.Context, loadSource loader) error {
	t := r.target
	if r.opt.pooled {
		return errors.New("a command that changed the cluster did not finish")
	}

	if _, err := fault.Clear(ctx, t.Env, t.Name); err != nil {
		return err
	}
	if err := r.repairForRecovery(ctx, loadSource); err != nil {
		slog.Debug("cannot repair before the recovery", "error", err) // the reset tries again afterwards
	}
	if err := change.Recover(ctx, t.Env, changespec.Reset, t.Name); err != nil {
		return err
	}

	var err error
	r.target, err = find(ctx, t.Env, t.Name)
	return err
}

// repairForRecovery restores the nodes' files, because a recovery cannot succeed with a broken one. A file of the
// checkpoint would break a node that is being upgraded, and one whose swap has not updated the checkpoint yet.
func (r *reset) repairForRecovery(ctx context.Context, loadSource loader) error {
	isUpgrading, err := change.IsUpgrading(ctx, r.target.Env, r.target.Name)
	if err != nil {
		return err
	}
	if isUpgrading {
		return nil
	}
	if err := r.inspect(ctx, loadSource); err != nil { // it also checks for such a swap
		return err
	}
	if r.hasFaults || !r.hasBrokenNodes() {
		return nil
	}

	ctx, unlock, err := r.target.lock(ctx, changespec.Reset)
	if err != nil {
		return err
	}
	defer unlock()
	r.noteChanges()
	return steps.Do(ctx, r.target.Reporter, "repair", "Repairing nodes", func(ctx context.Context, _ status.Step) error {
		return r.repairNodes(ctx)
	})
}
