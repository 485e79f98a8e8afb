package cleanup

import (
	"context"
	"errors"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/faultrecord"
	"github.com/kluster-project/kluster/internal/ops/snapshot"
)

// Sweep cleans up after killed kluster processes: it reverts the faults they injected and removes
// their locks, helper containers and partial snapshots. Every command calls it first.
func Sweep(ctx context.Context, env *cluster.Env) error {
	faults := faultrecord.UndoOverdue(ctx, env)
	_, locks := clusterlock.Sweep(ctx, env, "")
	return errors.Join(faults, locks, snapshot.SweepHelpers(ctx, env))
}
