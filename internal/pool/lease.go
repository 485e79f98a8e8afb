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
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/clusterconfig"
)

// LeaseOptions configures Lease.
type LeaseOptions struct {
	// Config selects the pool. Its name is ignored.
	Config *clusterconfig.Cluster
	// Size is the maximum number of clusters in the pool, or 0 for DefaultSize.
	Size int
	// Holder is the process whose exit ends the lease. It defaults to this process.
	Holder clusterlock.Creator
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
	poolKey
	family string
	// wasClean is true if the reserved cluster had been reset since its last lease.
	wasClean bool
	foreign  []string // names that are used by clusters that the pool did not create
}

// Lease returns a cluster in its freshly created state. It takes an idle cluster or creates a new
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
	q := &request{Pools: p, LeaseOptions: opt, poolKey: key, family: hash(renamed(opt.Config, "pool"))}
	for {
		r, err := q.await(ctx)
		if err != nil {
			return nil, err
		}
		switch err := q.prepare(ctx, &r); {
		case err == nil:
			_ = p.startMaintainer() // it notices if the holder exits; a release reports the error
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
			members = xslices.Filter(all, func(r record) bool { return r.Pool == q.pool || r.Base == q.base })
			r, ok := q.choose(members)
			if !ok {
				return nil
			}
			claimed = r.heldBy(q.store.self, Leased)
			q.wasClean = r.Clean
			claimed.Since, claimed.Clean = time.Now(), false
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

func soonFree(r record) bool { return r.State == Pausing || r.State == resetting }

// choose picks a free cluster, or returns a lease record for a new one if the pool has room. ok is
// false if the caller must wait.
func (q *request) choose(members []record) (r record, ok bool) {
	if free := xslices.Filter(members, record.free); len(free) > 0 {
		// Among equals, prefer the most recently used cluster. It is the least likely to be paused, and
		// this lets surplus clusters expire.
		return slices.MaxFunc(free, func(a, b record) int { return cmp.Or(q.readiness(a)-q.readiness(b), a.Since.Compare(b.Since)) }), true
	}
	if len(members) >= q.Size || slices.ContainsFunc(members, soonFree) {
		return record{}, false
	}
	for n := 1; ; n++ {
		if name := fmt.Sprintf("%s-%d", q.pool, n); !q.store.exists(name) && !slices.Contains(q.foreign, name) {
			return record{Version: recordVersion, Name: name, Pool: q.pool, Family: q.family, Base: q.base, Creation: rand.Text()}, true
		}
	}
}

// readiness ranks a free cluster by how soon it can be leased.
func (q *request) readiness(r record) int {
	switch {
	case !r.Complete:
		return 0
	case r.Pool != q.pool:
		return 1
	case !r.Clean:
		return 2
	}
	return 3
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
	conf, err := q.clusters.kubeconfig(ctx, r.Name, r.Kubeconfig)
	if err != nil {
		return err
	}
	r.Holder, r.Kubeconfig = q.Holder.String(), nil
	return q.store.whileHeld(ctx, *r, func() error {
		if err := writeFile(q.store.kubeconfig(*r), conf); err != nil {
			return err
		}
		return q.store.save(*r)
	})
}

func (q *request) resetOrCreate(ctx context.Context, r *record) error {
	found, err := q.presenceOf(ctx, *r)
	if err != nil {
		return err
	}
	if found == foreign {
		return errForeign
	}
	if err := q.savePendingEvidence(ctx, r); err != nil {
		return err
	}
	if found == owned && r.Complete {
		err := q.reuse(ctx, r)
		if err == nil || ctx.Err() != nil {
			return err
		}
		r.Problem = err.Error()
	}
	if found == owned && r.Problem != "" {
		q.reporter.Note("replacing cluster %q, which could not be reset: %s", r.Name, r.Problem)
	}
	return q.recreate(ctx, r)
}

// reuse resets a cluster, and brings its prepared images up to date.
func (q *request) reuse(ctx context.Context, r *record) error {
	opt := resetOptions{timeout: q.Wait, clean: q.wasClean, images: q.changedImages(*r), waits: q.Config.Prepare.Wait}
	if len(opt.images) == 0 {
		r.Base, r.Images = q.base, q.images // the record may be older than these fields
		return q.clusters.reset(ctx, r.Name, opt)
	}
	// Until the new checkpoint is saved, the cluster has neither the old images nor the new ones.
	r.Complete = false
	if err := q.store.update(ctx, *r, *r); err != nil {
		return err
	}
	if err := q.clusters.reset(ctx, r.Name, opt); err != nil {
		return err
	}
	q.complete(ctx, r)
	return nil
}

func (q *request) recreate(ctx context.Context, r *record) error {
	r.Complete, r.Problem, r.Kubeconfig = false, "", nil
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
	// from an older node image or older files.
	q.sweep(ctx, "was created from outdated images or files", func(old record) bool {
		return old.Family == q.family && old.Pool != q.pool && old.Base != q.base
	})
	if err := q.clusters.create(ctx, renamed(q.Config, r.Name), r.Creation, q.Wait); err != nil {
		return err
	}
	q.complete(ctx, r)
	return nil
}

// complete marks a cluster as reusable, unless its images or files changed while it was prepared.
func (q *request) complete(ctx context.Context, r *record) {
	key, err := q.clusters.key(ctx, q.Config)
	r.Complete = err == nil && key.pool == q.pool
	r.Pool, r.Base, r.Images = q.pool, q.base, q.images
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
