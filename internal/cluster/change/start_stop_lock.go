package change

import (
	"context"
	"errors"
	"slices"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/provider"
)

// lifeStates are the states in which machines can be stopped and started.
var lifeStates = slices.DeleteFunc(slices.Clone(cluster.States), func(s cluster.State) bool { return s == cluster.Creating || s == cluster.Locked })

// lock takes the cluster's lock and reads the machines again, because another change may just
// have finished. It returns what cluster.Manager.Lock does.
func (l *lifecycle) lock(ctx context.Context) (locked context.Context, unlock func(), err error) {
	if err := l.m.CheckState(ctx, l.opt.Cluster, lifeStates); err != nil {
		return ctx, func() {}, err
	}
	nodes := make([]provider.Node, 0, len(l.machines))
	for _, n := range l.machines {
		nodes = append(nodes, n.Node)
	}
	locked, unlock, err = l.m.Lock(ctx, cluster.LifeWorks[string(l.opt.Verb)], l.opt.Cluster, nodes)
	switch {
	case errors.Is(err, provider.ErrNotFound), errors.Is(err, provider.ErrNoSpace):
		// Machines run without their image, and stopping them frees disk space.
		l.m.Reporter.Note("continuing without a lock: %v", err)
	case err != nil:
		return locked, unlock, err
	}
	now, err := l.m.newLifecycle(locked, l.opt)
	if err == nil {
		*l = *now
	}
	return locked, unlock, err
}
