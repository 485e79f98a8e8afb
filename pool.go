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

// Lease returns a clean cluster from the pool of clusters with the configuration in opt, which all
// processes on the host share. The pool grows to at most size clusters, or 2 if size is 0. If all of
// them are leased, Lease waits. opt must not set Name, From, Kubeconfig or Retain.
//
// In a test, use package klustertest instead. See docs/pool.md.
func (e *Engine) Lease(ctx context.Context, opt CreateOptions, size int) (*Lease, error) {
	if opt.Name != "" || opt.From != "" || opt.Kubeconfig != "" || opt.Retain {
		return nil, errors.New("a lease does not support the options Name, From, Kubeconfig and Retain")
	}
	cfg, err := opt.resolve(ctx, nil)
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
