package kluster

import (
	"cmp"
	"context"
	"errors"

	"github.com/kluster-project/kluster/internal/pool"
)

// Lease is the exclusive use of a cluster from a pool. It ends when it is released or the process
// exits.
type Lease struct {
	*Cluster
	// KubeconfigPath is a kubeconfig file for the cluster, which is removed when the lease ends.
	KubeconfigPath string

	lease *pool.Lease
}

// Lease returns a clean cluster from a pool. Each cluster configuration has one pool, shared by all
// processes on the host. The size argument is the pool's maximum size (default: 2). If all clusters
// are leased, Lease waits. opt must not set Name, From, Kubeconfig or Retain.
//
// In a test, use package klustertest/v2 instead. See docs/pool.md.
func (e *Engine) Lease(ctx context.Context, opt CreateOptions, size int) (*Lease, error) {
	if opt.Name != "" || opt.From != "" || opt.Kubeconfig != "" || opt.Retain {
		return nil, errors.New("cannot set Name, From, Kubeconfig or Retain when leasing a cluster from a pool")
	}
	cfg, err := opt.resolve(ctx, e.env.Provider, nil)
	if err != nil {
		return nil, err
	}
	if err := e.raiseInotify(ctx); err != nil {
		return nil, err
	}
	pools, err := pool.Open(ctx, e.env)
	if err != nil {
		return nil, err
	}
	l, err := pools.Lease(ctx, pool.LeaseOptions{Config: cfg, Size: size, Wait: cmp.Or(opt.Timeout, defaultTimeout)})
	if err != nil {
		return nil, err
	}
	return &Lease{Cluster: &Cluster{engine: e, name: l.Name}, KubeconfigPath: l.Kubeconfig, lease: l}, nil
}

// Release returns the cluster to its pool, even if ctx is canceled. It does nothing if the lease has
// already ended.
func (l *Lease) Release(ctx context.Context) error { return l.lease.Release(ctx) }

// KeepEvidence chooses a new directory in parent that is named after a test, and returns its path.
// The cluster's diff and logs are saved there by ReleaseFailed, or if this process exits without a
// release.
func (l *Lease) KeepEvidence(ctx context.Context, parent, test string) (dir string, err error) {
	err = l.lease.KeepEvidence(ctx, parent, test)
	return l.lease.Evidence, err
}

// ReleaseFailed is like Release, but first saves the evidence that KeepEvidence asked for.
func (l *Lease) ReleaseFailed(ctx context.Context) error { return l.lease.ReleaseFailed(ctx) }
