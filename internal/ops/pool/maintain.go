package pool

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/gofrs/flock"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/ops/reset"
)

// MaintainVerb is the subcommand of "kluster pool" that runs [Pools.Maintain].
const MaintainVerb = "maintain"

const (
	// maintainerInterval is how often Maintain looks for work.
	maintainerInterval = 500 * time.Millisecond
	// exitDelay is how long a shared cluster stays free before its background reset. A CI job that exits
	// during the reset leaves the cluster reserved until the expiry, so it gets time to exit first, and a
	// waiting lease gets time to take the cluster.
	exitDelay = 3 * time.Second
	// maxProblem limits the length of an error in a record.
	maxProblem = 1000
)

// lockMaintainer takes the lock of the process that runs Maintain. Each PID namespace has one, because
// it must see the holders of leases. The lock is nil if another process holds it.
func (p *Pools) lockMaintainer() (*flock.Flock, error) {
	if err := os.MkdirAll(p.files.dir, 0o700); err != nil {
		return nil, fmt.Errorf("creating the pool directory: %w", err)
	}

	lock := flock.New(filepath.Join(p.files.dir, "maintainer-"+hash(p.store.me.process.PIDNamespace)+".lock"))
	isFree, err := lock.TryLock()
	if !isFree {
		return nil, err
	}
	return lock, nil
}

// startMaintainer starts a background process that runs Maintain, unless one is running. Without it,
// the next lease resets a cluster itself.
func (p *Pools) startMaintainer() {
	lock, err := p.lockMaintainer()
	if lock != nil {
		lock.Close()
		err = p.clusters.startMaintainer()
	}
	if err != nil && !p.warned.Swap(true) {
		p.reporter.Note("idle clusters will not be reset or paused: %v", err)
	}
}

// maintainer holds the state of one call to Maintain.
type maintainer struct {
	*Pools
	// used holds the pools from which this client has leased.
	used map[string]bool
}

// Maintain looks after the pools that this client uses. It renews the client's leases, resets each
// cluster when its lease ends, and pauses a private cluster once it has been idle for PauseAfter. It
// returns when nothing more is expected, and immediately if another process is running Maintain.
func (p *Pools) Maintain(ctx context.Context) error {
	m := maintainer{p, map[string]bool{}}
	for {
		lock, err := p.lockMaintainer()
		if lock == nil {
			return err
		}
		err = m.run(ctx)
		lock.Close()
		if err != nil {
			return err
		}
		// A lease that began just before the unlock has started no other process.
		if records, err := m.expected(ctx); len(records) == 0 {
			return err
		}
	}
}

// run returns when no work is expected, or the provider has been unreachable for as long as a lease.
func (m maintainer) run(ctx context.Context) error {
	var working sync.WaitGroup
	defer working.Wait()
	for reached := time.Now(); ; {
		records, err := m.expected(ctx)
		if err == nil {
			reached = time.Now()
		}
		if err == nil && len(records) == 0 || time.Since(reached) > clusterlock.LeaseTime {
			return err
		}
		for _, r := range records {
			m.advance(ctx, r, &working)
		}
		if !wait.For(ctx, maintainerInterval) {
			return context.Cause(ctx)
		}
	}
}

// expected returns the clusters that need this process now or later.
func (m maintainer) expected(ctx context.Context) (records []record, err error) {
	all, err := m.tidy(ctx)
	for _, r := range all {
		// An older release may be using its pools, and starts this process too.
		if r.Client == m.store.me.client && r.former == nil {
			m.used[r.Pool] = true
		}
	}
	for _, r := range all {
		if _, expected := m.nextState(r); expected && m.used[r.Pool] && r.former == nil {
			records = append(records, r)
		}
	}
	return records, err
}

// nextState returns the state that a cluster is due for, or "". expected is true if the cluster needs
// this process now or later.
func (m maintainer) nextState(r record) (next State, expected bool) {
	idle := time.Since(r.Since)
	needsReset := r.Problem == "" && !r.Clean && !r.Deferred
	switch {
	case !r.free():
		return "", m.store.me.sees(r.reservation)
	case r.State != Idle:
		return "", false
	case r.Problem == "" && !r.Complete:
		return Deleting, true
	case needsReset && r.Shared && !r.abandoned && idle < exitDelay:
		return "", true
	case needsReset:
		return resetting, true
	case r.Shared || !m.clusters.canPause(): // a named pool must be ready at any time
		return "", false
	case idle >= PauseAfter:
		return Pausing, true
	}
	return "", true
}

// advance renews a lease, or starts the work that a cluster is due for. After an error, such as a
// conflict, the next round tries again.
func (m maintainer) advance(ctx context.Context, r record, working *sync.WaitGroup) {
	if r.State == Leased && r.Client == m.store.me.client && r.renewalIsDue() {
		_, _ = m.store.put(ctx, r)
	}
	next, _ := m.nextState(r)
	if next == "" {
		return
	}
	if r, err := m.store.reserve(ctx, r, next); err == nil {
		working.Go(func() { m.serve(ctx, r) })
	}
}

// serve deletes a reserved cluster, or resets, replaces or pauses it and frees it.
func (m maintainer) serve(ctx context.Context, r record) {
	ctx, stop := m.store.keep(ctx, r)
	defer stop()
	var err error
	switch {
	case r.State == Deleting:
		err = m.discard(ctx, r, m.destroy)
	case r.State == Pausing:
		err = m.store.update(ctx, r, m.pause(ctx, r))
	case r.Recreate:
		err = m.store.update(ctx, r, m.replace(ctx, r))
	default:
		err = m.store.update(ctx, r, m.reset(ctx, r))
	}
	if err != nil {
		m.reporter.Note("could not free cluster %q: %v", r.Name, err)
	}
}

// reset marks a cluster as clean only after a complete reset. If the reset fails, the next lease
// reports why and replaces the cluster.
func (m maintainer) reset(ctx context.Context, r record) record {
	err := m.saveAndReset(ctx, r)
	switch {
	case err == nil:
		r.Clean, r.Lease = true, r.Claim
	case errors.Is(err, reset.ErrImagesChanged):
		r.Deferred = true
	case ctx.Err() == nil:
		r.Complete, r.Problem = false, fmt.Sprintf("%.*s", maxProblem, err)
	}
	return r.freed(Idle)
}

func (m maintainer) saveAndReset(ctx context.Context, r record) error {
	if err := m.savePendingEvidence(ctx, r, ""); err != nil {
		return err
	}
	found, err := m.presenceOf(ctx, r)
	if err != nil {
		return err
	}
	if found != owned {
		return errors.New("it was deleted")
	}
	if err := m.clusters.reset(ctx, r.Name, resetOptions{timeout: r.Timeout, inBackground: true, restart: r.restartPolicy()}); err != nil {
		return err
	}
	if kubeconfig, err := m.clusters.kubeconfig(ctx, r.Name, nil); err == nil {
		_ = m.files.save(leaseFile{Name: r.Name, ID: r.Claim, Kubeconfig: kubeconfig}) // it only saves time
	}
	return nil
}

// pause marks a cluster as paused even on failure, to avoid endless retries. This is safe because a
// reset works on both paused and running clusters.
func (m maintainer) pause(ctx context.Context, r record) record {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	found, err := m.presenceOf(ctx, r)
	if found == owned {
		err = m.clusters.pause(ctx, r.Name)
	}
	if err != nil {
		m.reporter.Note("could not pause cluster %q: %v", r.Name, err)
	}
	return r.freed(Paused)
}
