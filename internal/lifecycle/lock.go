package lifecycle

import (
	"context"
	"errors"
	"slices"

	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/provider"
)

// allowedStates are the cluster states in which machines can be stopped and started.
var allowedStates = slices.DeleteFunc(slices.Clone(clusterstate.States), func(s clusterstate.State) bool { return s == clusterstate.Creating || s == clusterstate.Locked })

// lock takes the cluster lock and rereads the machines, because another command may have just
// changed them. The returned context is canceled if the lock is lost.
func (l *operation) lock(ctx context.Context) (locked context.Context, unlock func(), err error) {
	if err := clusterstate.Check(ctx, l.env.Provider, l.opt.Cluster, allowedStates); err != nil {
		return ctx, func() {}, err
	}
	locked, unlock, err = clusterlock.Acquire(ctx, l.env, clusterlock.LifecycleWorks[string(l.opt.Verb)], l.opt.Cluster, nodesOf(l.machines))
	switch {
	case errors.Is(err, provider.ErrNotFound), errors.Is(err, provider.ErrNoSpace):
		// Locking creates a container, which needs the node image and disk space. Continue without
		// the lock: existing nodes do not need the image, and stopping them frees space.
		l.env.Reporter.Note("continuing without a lock: %v", err)
	case err != nil:
		return locked, unlock, err
	}
	now, err := newOperation(locked, l.env, l.opt)
	if err == nil {
		*l = *now
	}
	return locked, unlock, err
}
