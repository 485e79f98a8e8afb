package pool

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/provider"
)

// choice is what a request does next: delete clusters, wait for clusters, or else take one.
type choice struct {
	remove, waitFor []record
	take            record
	// full is true if the request waits only because the pool has no room.
	full bool
}

var errFull = errors.New("the pool is full")

// await reserves a free cluster or a free slot in the pool for this process. It returns the record as
// it was before, too.
func (q *request) await(ctx context.Context) (reserved, before record, err error) {
	for waitingFor := ""; ; {
		all, err := q.members(ctx)
		if ctx.Err() != nil && waitingFor != "" {
			return reserved, before, failure.With(fmt.Errorf("waiting for a free cluster (%s): %w", waitingFor, context.Cause(ctx)),
				failure.Hint("increase the pool size, or release a cluster: kluster pool release NAME --force"))
		}
		if err != nil {
			return reserved, before, wait.CauseOr(ctx, err)
		}
		switch next := q.choose(all); {
		case len(next.remove) > 0:
			q.removeOutdated(ctx, next.remove)
		case next.full && q.filling:
			return reserved, before, errFull
		case len(next.waitFor) > 0:
			waitingFor = strings.Join(xslices.Map(next.waitFor, record.activity), ", ")
			q.pause(ctx, waitingFor)
		default:
			reserved, err = q.reserve(ctx, next.take)
			if !errors.Is(err, provider.ErrConflict) {
				return reserved, next.take, err
			}
			if q.pools.store.isUnreadable(ctx, next.take.Name) {
				q.skipped = append(q.skipped, next.take.Name)
			}
		}
	}
}

// members returns the records that the request may use, and takes over a named pool's settings.
func (q *request) members(ctx context.Context) ([]record, error) {
	all, err := q.pools.store.all(ctx)
	for i, r := range all {
		all[i] = q.withCurrentDigests(q.adopt(r))
	}
	if stored := settingsOf(q.Pool, all); stored.Revision > 0 {
		q.settings = settings{Size: cmp.Or(q.Size, stored.Size), Idle: cmp.Or(q.Idle, stored.Idle), Revision: stored.Revision}
		if size := cmp.Or(stored.Size, DefaultSize); q.Size > 0 && q.Size < size && !q.filling {
			q.pools.reporter.Note("pool %q keeps its size of %d; to lower it, run kluster pool fill with --size", q.Pool, size)
			q.Size, q.settings.Size = 0, stored.Size
		}
		if q.settings != stored {
			q.settings.Revision++
		}
	}
	return xslices.Filter(all, func(r record) bool { return !slices.Contains(q.skipped, r.Name) }), err
}

func byLastUse(a, b record) int { return a.Since.Compare(b.Since) }

func (q *request) choose(all []record) choice {
	if outdated := xslices.Filter(all, func(r record) bool { return q.isOutdated(r) && q.pools.mayDelete(r) }); len(outdated) > 0 {
		return choice{remove: outdated}
	}
	fitting := xslices.Filter(all, q.fits)
	free := xslices.Filter(fitting, func(r record) bool { return r.free() && !slices.Contains(q.filled, r.Name) })
	// Among equals, prefer the most recently used cluster. It is the least likely to be paused, and this
	// lets surplus clusters expire.
	slices.SortFunc(free, func(a, b record) int { return cmp.Or(q.readiness(b)-q.readiness(a), byLastUse(b, a)) })
	if len(free) > 0 && free[0].Complete {
		return choice{take: free[0]}
	}
	// A reset is faster than a create, unless its process was killed, which only expiry would show.
	if soon := xslices.Filter(fitting, func(r record) bool { return r.inBackground() && q.pools.store.me.sees(r.reservation) }); len(soon) > 0 {
		return choice{waitFor: soon}
	}
	if blocking := xslices.Filter(all, q.isInTheWay); len(blocking) > 0 {
		return choice{waitFor: blocking}
	}
	if len(free) > 0 {
		return choice{take: free[0]}
	}
	if len(q.source.Addresses) > 0 && len(fitting) > 0 { // only one cluster can have them
		return choice{waitFor: fitting, full: true}
	}
	return q.grow(all)
}

// grow chooses a new cluster. If the pool is full, it first makes room.
func (q *request) grow(all []record) choice {
	members := xslices.Filter(all, q.isInPool)
	if len(members) < cmp.Or(q.settings.Size, DefaultSize) {
		return choice{take: q.newRecord(all)}
	}
	if others := xslices.Filter(members, func(r record) bool { return !q.fits(r) && q.pools.mayDelete(r) }); len(others) > 0 {
		return choice{remove: []record{slices.MinFunc(others, byLastUse)}}
	}
	return choice{waitFor: members, full: true}
}

// newRecord takes the lowest free number, so that clients that compete for a pool's last slot conflict.
func (q *request) newRecord(all []record) record {
	prefix := q.pool
	if q.isShared() {
		prefix = naming.PoolPrefix + q.pool
	}
	for n := 1; ; n++ {
		name := fmt.Sprintf("%s-%d", prefix, n)
		if !slices.Contains(q.skipped, name) && !slices.ContainsFunc(all, func(r record) bool { return r.Name == name }) {
			return record{Version: recordVersion, Name: name, Pool: q.pool, Shared: q.isShared(), source: q.source, Creation: rand.Text()}
		}
	}
}

func (q *request) isInPool(r record) bool { return r.Pool == q.pool && r.Shared == q.isShared() }

// fits reports whether r's cluster can serve the request. In a named pool, other builds are those of
// other branches, and may have written anything while the cluster was created.
func (q *request) fits(r record) bool {
	isOwnBuild := !q.isShared() || q.Reuse || slices.Equal(r.baseline(), q.key.images)
	return q.isInPool(r) && r.Key == q.source.Key && isOwnBuild
}

func (q *request) isPrivate(r record) bool { return !r.Shared && r.Client == q.pools.store.me.client }

// isOutdated reports whether the requested clusters replace r. A named pool keeps other clusters
// while it has room, because other clients may still ask for them.
func (q *request) isOutdated(r record) bool {
	edited := r.Family == q.source.Family || r.Origin != "" && r.Origin == q.Origin
	return q.isInTheWay(r) || edited && !q.isShared() && q.isPrivate(r) && !q.fits(r)
}

// isInTheWay reports whether r is an older cluster with a host port or subnet that a new one needs.
func (q *request) isInTheWay(r record) bool {
	needed := func(address string) bool { return slices.Contains(q.source.Addresses, address) }
	return !q.fits(r) && (q.isInPool(r) || q.isPrivate(r)) && slices.ContainsFunc(r.Addresses, needed)
}

// readiness ranks a free cluster by how soon it can be leased.
func (q *request) readiness(r record) int {
	switch {
	case !r.Complete:
		return 0
	case len(q.changedImages(r)) > 0:
		return 1
	case !r.Clean:
		return 2
	}
	return 3
}

func (q *request) reserve(ctx context.Context, r record) (record, error) {
	r.settings, r.Timeout = q.settings, q.Wait
	r.Family, r.Origin = q.source.Family, q.Origin
	r.Clean, r.Deferred = false, false
	return q.pools.store.reserve(ctx, r, Leased)
}

func (q *request) removeOutdated(ctx context.Context, outdated []record) {
	for _, r := range outdated {
		stillUnused := func(now record) bool { return now.Creation == r.Creation && q.pools.mayDelete(now) }
		switch deleted, err := q.pools.deleteIf(ctx, r, stillUnused, q.pools.destroy); {
		case err != nil:
			q.skipped = append(q.skipped, r.Name)
			q.pools.reporter.Note("could not delete the outdated cluster %q: %v", r.Name, err)
		case deleted:
			q.pools.reporter.Note("deleted the outdated cluster %q, because %s", r.Name, q.key.changeSince(r.source))
		}
	}
}

// noteEvery is how often a lease says what it is waiting for.
const noteEvery = 30 * time.Second

func (q *request) pause(ctx context.Context, reason string) {
	if time.Since(q.noted) >= noteEvery {
		q.pools.reporter.Note("waiting for a free cluster: %s", reason)
		q.noted = time.Now()
	}
	wait.For(ctx, pollInterval)
}
