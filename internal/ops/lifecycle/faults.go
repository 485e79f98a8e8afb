package lifecycle

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/faultrecord"
)

// endFaults reverts the injected faults on the selected machines early. Otherwise their scheduled
// revert might restart a machine that the user has just stopped.
func (l *operation) endFaults(ctx context.Context) error {
	all, err := faultrecord.Guarded(ctx, l.env, l.opt.Cluster)
	if err != nil {
		return err
	}
	ended := false
	began := time.Now()
	for _, g := range all {
		if !slices.ContainsFunc(l.chosen, func(n *machine) bool { return slices.Contains(g.Targets, n.ID) }) {
			continue
		}
		l.env.Reporter.Note("undoing fault %s first", g)
		if err := faultrecord.Undo(ctx, l.env, g); err != nil {
			return fmt.Errorf("undoing fault %s: %w", g, err)
		}
		ended = true
	}
	if !ended {
		return nil
	}
	return l.refresh(ctx, began)
}

// refresh rereads the state of all machines. A machine whose state has changed is treated as having
// started or resumed at the given time.
func (l *operation) refresh(ctx context.Context, since time.Time) error {
	if err := l.cluster.Refresh(ctx); err != nil {
		return err
	}
	now := l.cluster.Machines
	for _, n := range l.machines {
		i := slices.IndexFunc(now, func(other cluster.Node) bool { return other.ID == n.ID })
		if i < 0 || now[i].State == n.State {
			continue
		}
		n.resumed = isPaused(n)
		n.State, n.since = now[i].State, since
	}
	return nil
}
