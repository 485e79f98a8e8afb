package pool

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/wait"
)

// MaintainVerb is the subcommand of "kluster pool" that runs [Pools.Maintain].
const MaintainVerb = "maintain"

// maintainerLock is held by the process that runs Maintain. Older releases know it by this name.
const maintainerLock = "pauser"

// maintainerInterval is how often Maintain looks for work.
const maintainerInterval = 200 * time.Millisecond

// startMaintainer starts a background process that runs Maintain, unless one is running. Without it,
// the next lease resets a cluster itself.
func (p *Pools) startMaintainer() error {
	unlock, err := p.store.tryLock(maintainerLock)
	if errors.Is(err, host.ErrLocked) {
		return nil
	}
	if err != nil {
		return err
	}
	unlock()
	return p.clusters.startMaintainer()
}

// Maintain resets each cluster when its lease ends, and pauses it once it has been idle for
// PauseAfter. It returns when no cluster is leased or waits for either, and immediately if another
// process is running Maintain.
func (p *Pools) Maintain(ctx context.Context) error {
	unlock, err := p.store.tryLock(maintainerLock)
	if errors.Is(err, host.ErrLocked) {
		return nil
	}
	if err != nil {
		return err
	}
	unlock = sync.OnceFunc(unlock)
	defer unlock()
	var working sync.WaitGroup
	defer working.Wait()
	for {
		due, more, err := p.claimDue(ctx, unlock)
		if err != nil || !more {
			return err
		}
		for _, r := range due {
			working.Go(func() { p.serve(ctx, r) })
		}
		if !wait.For(ctx, maintainerInterval) {
			return context.Cause(ctx)
		}
	}
}

// claimDue reserves the clusters to reset or pause now. If no cluster can need either later, it calls
// quit to release maintainerLock. The store is still locked at that point, so a concurrent lease or
// release sees that it must start a new process.
func (p *Pools) claimDue(ctx context.Context, quit func()) (due []record, more bool, err error) {
	err = p.store.locked(ctx, func(all []record) error {
		for _, r := range all {
			next, expected := p.nextState(r)
			more = more || expected
			if next == "" {
				continue
			}
			r = r.heldBy(p.store.self, next)
			if err := p.store.save(r); err != nil {
				return err
			}
			due = append(due, r)
		}
		if !more {
			quit()
		}
		return nil
	})
	return due, more, err
}

// nextState returns the state that a cluster is due for, or "". expected is true if the cluster needs
// this process now or later.
func (p *Pools) nextState(r record) (next State, expected bool) {
	switch {
	case r.State == Leased: // a holder in another PID namespace would never be seen to exit
		return "", r.holder().PIDNamespace == p.store.self.PIDNamespace
	case r.State != Idle:
		return "", soonFree(r)
	case r.Problem == "" && (r.Evidence != "" || r.Complete && !r.Clean):
		return resetting, true
	case !p.clusters.canPause():
		return "", false
	case time.Since(r.Since) >= PauseAfter:
		return Pausing, true
	}
	return "", true
}

// serve resets or pauses a reserved cluster, and frees it.
func (p *Pools) serve(ctx context.Context, r record) {
	var next record
	if r.State == Pausing {
		next = p.pause(ctx, r)
	} else {
		next = p.reset(ctx, r)
	}
	if err := p.store.update(ctx, r, next); err != nil {
		p.reporter.Note("could not free cluster %q: %v", r.Name, err)
	}
}

// reset marks a cluster as clean only after a complete reset. If the reset fails, the next lease
// reports why and replaces the cluster.
func (p *Pools) reset(ctx context.Context, r record) record {
	err := p.saveAndReset(ctx, &r)
	switch {
	case err == nil:
		r.Clean = r.Complete
	case ctx.Err() == nil:
		r.Complete, r.Problem = false, err.Error()
	}
	return r.freed(Idle)
}

func (p *Pools) saveAndReset(ctx context.Context, r *record) error {
	if err := p.savePendingEvidence(ctx, r); err != nil || !r.Complete {
		return err
	}
	found, err := p.presenceOf(ctx, *r)
	if err != nil {
		return err
	}
	if found != owned {
		return errors.New("it was deleted")
	}
	if err := p.clusters.reset(ctx, r.Name, resetOptions{}); err != nil {
		return err
	}
	r.Kubeconfig, err = p.clusters.kubeconfig(ctx, r.Name, nil)
	return err
}

// pause marks a cluster as paused even on failure, to avoid endless retries. This is safe because a
// reset works on both paused and running clusters.
func (p *Pools) pause(ctx context.Context, r record) record {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	found, err := p.presenceOf(ctx, r)
	if found == owned {
		err = p.clusters.pause(ctx, r.Name)
	}
	if err != nil {
		p.reporter.Note("could not pause cluster %q: %v", r.Name, err)
	}
	return r.freed(Paused)
}
