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
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/clusterconfig"
)

// LeaseOptions configures Lease.
type LeaseOptions struct {
	// Config selects the pool. Its name is ignored.
	Config *clusterconfig.Cluster
	// Size is the maximum number of clusters in the pool, or 0 for DefaultSize.
	Size int
	// Holder is the process whose exit ends the lease. It defaults to this process.
	Holder cluster.Creator
	// Wait is the timeout for creating or resetting a cluster, not for waiting until one is free.
	Wait time.Duration
}

// Lease is the exclusive use of a cluster.
type Lease struct {
	Info
	pools  *Pools
	record record
}

const poolPrefix = "pool-"

// request holds the state of one call to Lease.
type request struct {
	*Pools
	LeaseOptions
	pool, family string
	foreign      []string // names that are used by clusters that the pool did not create
}

// Lease returns a cluster in its freshly created state. It resets an idle cluster or creates a new
// one. If the pool is full, it waits until a cluster is free or ctx is done.
func (p *Pools) Lease(ctx context.Context, opt LeaseOptions) (*Lease, error) {
	if opt.Size < 0 {
		return nil, &cluster.InputError{Err: fmt.Errorf("invalid pool size %d: must not be negative", opt.Size)}
	}
	opt.Size, opt.Holder = cmp.Or(opt.Size, DefaultSize), cmp.Or(opt.Holder, p.store.self)
	if usesFixedAddresses(opt.Config) {
		opt.Size = 1
	}
	key, err := p.clusters.key(ctx, opt.Config)
	if err != nil {
		return nil, err
	}
	p.expire(ctx)
	q := &request{Pools: p, LeaseOptions: opt, pool: poolPrefix + key, family: hash(renamed(opt.Config, "pool"))}
	for {
		r, err := q.await(ctx)
		if err != nil {
			return nil, err
		}
		switch err := q.prepare(ctx, &r); {
		case err == nil:
			return &Lease{Info: p.describe(r), pools: p, record: r}, nil
		case !errors.Is(err, errForeign):
			return nil, errors.Join(err, q.abandon(ctx, r))
		}
		p.reporter.Note("skipping cluster %q, which the pool did not create", r.Name)
		q.foreign = append(q.foreign, r.Name)
		if err := p.store.forget(ctx, r); err != nil {
			return nil, err
		}
	}
}

// await waits for a free slot in the pool and reserves it for this process. The lease passes to
// q.Holder only after setup, so that the holder's exit cannot free a half-prepared cluster.
func (q *request) await(ctx context.Context) (claimed record, err error) {
	for noted := false; ; {
		var members []record
		err := q.store.locked(ctx, func(all []record) error {
			members = xslices.Filter(all, func(r record) bool { return r.Pool == q.pool })
			r, ok := q.choose(members)
			if !ok {
				return nil
			}
			claimed = r.heldBy(q.store.self, Leased)
			claimed.Since = time.Now()
			return q.store.save(claimed)
		})
		if err != nil || !claimed.free() {
			return claimed, err
		}
		if !noted && !slices.ContainsFunc(members, soonFree) {
			q.reporter.Note("waiting for a free cluster: %s", holders(members))
			noted = true
		}
		if !wait.For(ctx, pollInterval) {
			return record{}, failure.With(fmt.Errorf("waiting for a free cluster (%s): %w", holders(members), context.Cause(ctx)),
				failure.Hint("increase the pool size, or release a cluster: kluster pool release NAME --force"))
		}
	}
}

func soonFree(r record) bool { return r.State == Pausing }

// choose picks a free cluster, or returns a lease record for a new one if the pool has room. ok is
// false if the caller must wait.
func (q *request) choose(members []record) (r record, ok bool) {
	if free := xslices.Filter(members, record.free); len(free) > 0 {
		// Prefer the most recently used cluster. It is the least likely to be paused, and this lets
		// surplus clusters expire.
		complete := xslices.Filter(free, func(r record) bool { return r.Complete })
		if len(complete) == 0 {
			return free[0], true
		}
		return slices.MaxFunc(complete, func(a, b record) int { return a.Since.Compare(b.Since) }), true
	}
	if len(members) >= q.Size || slices.ContainsFunc(members, soonFree) {
		return record{}, false
	}
	for n := 1; ; n++ {
		if name := fmt.Sprintf("%s-%d", q.pool, n); !q.store.exists(name) && !slices.Contains(q.foreign, name) {
			return record{Version: recordVersion, Name: name, Pool: q.pool, Family: q.family, Creation: rand.Text()}, true
		}
	}
}

func holders(members []record) string {
	return strings.Join(xslices.Map(members, func(r record) string {
		return fmt.Sprintf("%s is held by process %d", r.Name, r.holder().PID)
	}), ", ")
}

var errForeign = errors.New("the pool did not create the cluster")

// prepare resets or creates the reserved cluster, writes its kubeconfig and leases it to q.Holder.
func (q *request) prepare(ctx context.Context, r *record) error {
	if err := q.resetOrCreate(ctx, r); err != nil {
		return err
	}
	conf, err := q.clusters.kubeconfig(ctx, r.Name)
	if err != nil {
		return err
	}
	r.Holder = q.Holder.String()
	return q.store.whileHeld(ctx, *r, func() error {
		return cmp.Or(writeFile(q.store.kubeconfig(*r), conf), q.store.save(*r))
	})
}

func (q *request) resetOrCreate(ctx context.Context, r *record) error {
	found, err := q.presenceOf(ctx, *r)
	switch {
	case err != nil:
		return err
	case found == foreign:
		return errForeign
	case found == owned && r.Complete:
		err := q.clusters.reset(ctx, r.Name, q.Wait)
		if err == nil || ctx.Err() != nil {
			return err
		}
		q.reporter.Note("replacing cluster %q, which could not be reset: %v", r.Name, err)
	}
	return q.recreate(ctx, r)
}

func (q *request) recreate(ctx context.Context, r *record) error {
	r.Complete = false
	if err := q.store.update(ctx, *r, *r); err != nil {
		return err
	}
	if err := q.destroy(ctx, *r); err != nil {
		return err
	}
	r.Creation = rand.Text()
	if err := q.store.update(ctx, *r, *r); err != nil {
		return err
	}
	// Free memory and host ports: delete idle clusters that have this configuration but were created
	// from older images or files.
	q.sweep(ctx, "was created from outdated images or files", func(old record) bool { return old.Family == q.family && old.Pool != q.pool })
	if err := q.clusters.create(ctx, renamed(q.Config, r.Name), r.Creation, q.Wait); err != nil {
		return err
	}
	// Do not reuse the cluster if the images or files in its configuration changed during creation.
	key, err := q.clusters.key(ctx, q.Config)
	r.Complete = err == nil && poolPrefix+key == q.pool
	return nil
}

// abandon releases the reserved cluster after Lease has failed. If the cluster was only partly
// created, abandon deletes it instead.
func (q *request) abandon(ctx context.Context, r record) error {
	if r.Complete {
		return q.release(ctx, r)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTimeout)
	defer cancel()
	return q.discard(ctx, r)
}
