package kluster

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/ops/pool"
)

// Lease is the exclusive use of a cluster from a pool. It ends when it is released or the process
// exits.
type Lease struct {
	*Cluster
	// KubeconfigPath is a kubeconfig file for the cluster, which is removed when the lease ends.
	KubeconfigPath string

	lease *pool.Lease
}

// ErrLeaseLost means that a lease has expired, or was ended with --force. Another test may have used
// the cluster since.
var ErrLeaseLost = pool.ErrLost

// PoolOptions selects a pool.
type PoolOptions struct {
	// Name selects a pool that all clients of the container engine or host cluster share. If it is
	// empty, each cluster configuration has a private pool for the processes on this host.
	Name string
	// Reuse accepts a cluster that was created with another build of the prepared images, and whatever
	// that build wrote.
	Reuse bool
	// RestartPods restarts your pods between leases, which also clears their memory and files.
	RestartPods bool
	// Recreate gives each lease a new cluster, which is created in the background after the last lease.
	// Use it if your pods keep test data in memory.
	Recreate bool
	// Size is the maximum number of clusters in the pool. Idle is how long a named pool keeps unused
	// clusters. They default to the named pool's current settings, or else to 2 and one hour.
	Size int
	Idle time.Duration
}

// Lease calls [Engine.LeaseFrom] for a private pool of the given size.
func (e *Engine) Lease(ctx context.Context, opt CreateOptions, size int) (*Lease, error) {
	return e.LeaseFrom(ctx, PoolOptions{Size: size}, opt)
}

// LeaseFrom returns a clean cluster from a pool. If all clusters are leased, it waits. opt must not set
// Name, From, Kubeconfig or Retain.
//
// In a test, use package klustertest/v2 instead. See docs/reset.md.
func (e *Engine) LeaseFrom(ctx context.Context, from PoolOptions, opt CreateOptions) (*Lease, error) {
	if opt.Name != "" || opt.From != "" || opt.Kubeconfig != "" || opt.Retain {
		return nil, errors.New("cannot set Name, From, Kubeconfig or Retain when leasing a cluster from a pool")
	}
	cfg, err := opt.resolve(ctx, e.env, nil)
	if err != nil {
		return nil, err
	}
	e.printNotes(cfg)
	pools, err := pool.Open(ctx, e.env)
	if err != nil {
		return nil, err
	}
	l, err := pools.Lease(ctx, pool.Options{
		Config: cfg, Origin: pool.OriginOf(opt.ConfigFile, opt),
		Reuse: from.Reuse, RestartPods: from.RestartPods, Recreate: from.Recreate,
		Pool: from.Name, Size: from.Size, Idle: from.Idle, Wait: cmp.Or(opt.Timeout, defaultTimeout),
	}, clusterlock.Creator{})
	if err != nil {
		return nil, err
	}
	return &Lease{Cluster: &Cluster{engine: e, name: l.Name}, KubeconfigPath: l.Kubeconfig, lease: l}, nil
}

// Context returns a context that is canceled when the lease ends. If the lease is lost, its cause is
// [ErrLeaseLost].
func (l *Lease) Context() context.Context { return l.lease.Context() }

// Release returns the cluster to its pool, even if ctx is canceled. It does nothing if the lease was
// released before, and returns [ErrLeaseLost] if it was lost.
func (l *Lease) Release(ctx context.Context) error { return l.lease.Release(ctx) }

// KeepEvidence chooses a new directory in parent that is named after a test, and returns its path.
// The cluster's diff and logs are saved there by ReleaseFailed, or if this process exits without a
// release.
func (l *Lease) KeepEvidence(_ context.Context, parent, test string) (dir string, err error) {
	err = l.lease.KeepEvidence(parent, test)
	return l.lease.Evidence, err
}

// ReleaseFailed is like Release, but first saves the evidence that KeepEvidence asked for.
func (l *Lease) ReleaseFailed(ctx context.Context) error { return l.lease.ReleaseFailed(ctx) }
