package pool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/ops/reset"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/naming"
)

// Options selects a pool and its clusters.
type Options struct {
	// Config is the configuration of the clusters. Its name is ignored.
	Config *clusterconfig.Cluster
	// Origin, if set, is the result of OriginOf for Config.
	Origin string
	// Pool names a named pool. If it is empty, Config selects a private one.
	Pool string
	// Size is the maximum number of clusters in the pool. Idle is how long a named pool keeps unused
	// clusters. If they are 0, a named pool keeps its settings, and a new one gets the defaults.
	Size int
	Idle time.Duration
	// Reuse accepts a cluster that was created with another build of the prepared images, and whatever
	// that build wrote.
	Reuse bool
	// Restart selects the user's pods that start again between leases.
	Restart reset.RestartPolicy
	// Recreate gives each lease a new cluster, which is created in the background after the last lease.
	Recreate bool
	// Wait is the timeout for creating or resetting a cluster, not for waiting until one is free.
	Wait time.Duration
}

func (o Options) isShared() bool { return o.Pool != "" }

func (o Options) check() error {
	switch {
	case o.Size < 0:
		return &cluster.InputError{Err: fmt.Errorf("invalid pool size %d: must not be negative", o.Size)}
	case o.Idle < 0:
		return &cluster.InputError{Err: fmt.Errorf("invalid idle time %v: must not be negative", o.Idle)}
	case o.Idle > 0 && !o.isShared():
		return &cluster.InputError{Err: errors.New("an idle time requires a pool name")}
	case o.isShared():
		return CheckName(o.Pool)
	}
	return nil
}

// request holds the state of one call to Lease or Fill.
type request struct {
	Options
	pools *Pools
	key   poolKey
	// These are the values for the records of the requested clusters.
	pool     string
	source   source
	settings settings
	// skipped names the clusters to leave alone, and filled those that Fill has visited.
	skipped, filled []string
	filling         bool
	// noted is when the request last said that it is waiting.
	noted time.Time
}

func (p *Pools) newRequest(ctx context.Context, opt Options) (*request, error) {
	if err := opt.check(); err != nil {
		return nil, err
	}
	key, err := p.clusters.key(ctx, opt.Config)
	if err != nil {
		return nil, err
	}
	q := &request{pools: p, Options: opt, key: key, pool: cmp.Or(opt.Pool, naming.PoolPrefix+hash(p.store.me.client, key.content))}
	q.source = source{
		Key: key.content, Images: key.images, Inputs: key.inputDigests(),
		Family: hash(renamed(opt.Config, "pool")), Origin: opt.Origin, Addresses: fixedAddresses(opt.Config),
	}
	q.settings = settings{Size: q.Size, Idle: q.Idle, Revision: 1}
	p.expire(ctx)
	return q, nil
}

// Lease is the exclusive use of a cluster.
type Lease struct {
	// Outcome describes the failed command in the evidence. Set it before ReleaseFailed.
	Outcome string `json:"-"`

	Info
	pools  *Pools
	holder clusterlock.Creator
	recipe *recipe
	held   context.Context
	stop   func()
}

// Context is canceled when the lease ends. If the lease is lost, the cause is ErrLost.
func (l *Lease) Context() context.Context { return l.held }

// Lease returns a cluster in its freshly created state. It takes an idle cluster or creates a new
// one. If the pool is full, it waits until a cluster is free or ctx is done. The lease also ends when
// holder exits, which defaults to this process.
func (p *Pools) Lease(ctx context.Context, opt Options, holder clusterlock.Creator) (*Lease, error) {
	holder = cmp.Or(holder, p.store.me.process)
	waiting, stop := p.whileRunning(ctx, holder)
	defer stop()
	q, err := p.newRequest(waiting, opt)
	if err != nil {
		return nil, wait.CauseOr(waiting, err)
	}
	r, err := q.acquire(waiting, func(ctx context.Context, r record, kubeconfig []byte) error {
		return q.handOver(ctx, r, kubeconfig, holder)
	})
	if err != nil {
		return nil, err
	}
	r.Holder, r.Lease, r.Until = holder.String(), r.Claim, time.Now().Add(clusterlock.LeaseTime)
	l := &Lease{Info: p.describe(r), pools: p, holder: holder, recipe: q.recipe()}
	l.held, l.stop = p.store.keep(context.WithoutCancel(ctx), r)
	return l, nil
}

// whileRunning returns a context that is canceled when a process exits.
func (p *Pools) whileRunning(ctx context.Context, process clusterlock.Creator) (running context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for p.store.me.runs(process) && wait.For(ctx, pollInterval) {
			continue
		}
		cancel(fmt.Errorf("process %d, which was to hold the lease, has exited", process.PID))
	})
	return ctx, func() {
		cancel(nil)
		watching.Wait()
	}
}

// handOver writes the lease's files, and passes the reservation to holder. That happens only now, so
// that the holder's exit cannot free a half-prepared cluster.
func (q *request) handOver(ctx context.Context, r record, kubeconfig []byte, holder clusterlock.Creator) error {
	file := leaseFile{Name: r.Name, ID: r.Claim, Holder: holder.String(), Recipe: q.recipe()}
	leased := r
	leased.Holder, leased.Lease = file.Holder, file.ID
	err := q.pools.files.save(file)
	if err == nil {
		err = writeFile(q.pools.files.kubeconfig(file.Name, file.ID), kubeconfig)
	}
	if err == nil {
		err = q.pools.store.update(ctx, r, leased)
	}
	if err != nil {
		q.pools.files.remove(file)
	}
	return err
}

// Fill creates and resets clusters until all that are not leased are clean, and the pool is full. It
// returns their names.
func (p *Pools) Fill(ctx context.Context, opt Options) ([]string, error) {
	q, err := p.newRequest(ctx, opt)
	if err != nil {
		return nil, err
	}
	q.filling = true
	for {
		r, err := q.acquire(ctx, func(ctx context.Context, r record, _ []byte) error {
			r.Clean, r.Lease = r.Complete, ""
			return q.pools.release(ctx, r)
		})
		if errors.Is(err, errFull) {
			return q.filled, nil
		}
		if err != nil {
			return q.filled, err
		}
		q.filled = append(q.filled, r.Name)
	}
}
