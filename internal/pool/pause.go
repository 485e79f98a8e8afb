package pool

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// PauseVerb is the subcommand of "kluster pool" that runs [Pools.PauseIdle].
const PauseVerb = "pause-idle"

// pauserLock is held by the process that runs PauseIdle.
const pauserLock = "pauser"

// pauserInterval is how often PauseIdle looks for clusters to pause.
const pauserInterval = time.Second

// startPauser starts a background process that pauses idle clusters, unless one is running. A
// failure only prints a warning, because the clusters are still usable.
func (p *Pools) startPauser() {
	unlock, err := p.store.tryLock(pauserLock)
	if err == nil {
		unlock()
		err = p.clusters.startPauser()
	}
	if err != nil && !errors.Is(err, host.ErrLocked) {
		p.reporter.Note("idle clusters will not be paused: %v", err)
	}
}

// PauseIdle pauses each cluster once it has been idle for PauseAfter, and returns when all idle
// clusters are paused. It returns immediately if another process is already running PauseIdle.
func (p *Pools) PauseIdle(ctx context.Context) error {
	unlock, err := p.store.tryLock(pauserLock)
	if errors.Is(err, host.ErrLocked) {
		return nil
	} else if err != nil {
		return err
	}
	unlock = sync.OnceFunc(unlock)
	defer unlock()
	for {
		due, more, err := p.claimDue(ctx, unlock)
		switch {
		case err != nil || !more:
			return err
		case !due.free():
			p.pause(ctx, due)
		case !wait.For(ctx, pauserInterval):
			return context.Cause(ctx)
		}
	}
}

// claimDue reserves a cluster that has been idle long enough to pause, if any. If no cluster is
// idle, it calls quit to release pauserLock. The store is still locked at that point, so a
// concurrent Release sees that it must start a new PauseIdle process.
func (p *Pools) claimDue(ctx context.Context, quit func()) (due record, more bool, err error) {
	err = p.store.locked(ctx, func(all []record) error {
		idle := xslices.Filter(all, func(r record) bool { return r.State == Idle && r.Complete })
		if more = len(idle) > 0; !more {
			quit()
		}
		i := slices.IndexFunc(idle, func(r record) bool { return time.Since(r.Since) >= PauseAfter })
		if i < 0 {
			return nil
		}
		due = idle[i].heldBy(p.store.self, Pausing)
		return p.store.save(due)
	})
	return due, more, err
}

// pause pauses a reserved cluster. It marks the cluster as paused even on failure, to avoid endless
// retries. This is safe because a reset works on both paused and running clusters.
func (p *Pools) pause(ctx context.Context, r record) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	found, err := p.presenceOf(ctx, r)
	if found == owned {
		err = p.clusters.pause(ctx, r.Name)
	}
	if err := errors.Join(err, p.store.update(ctx, r, r.freed(Paused))); err != nil {
		p.reporter.Note("could not pause cluster %q: %v", r.Name, err)
	}
}
