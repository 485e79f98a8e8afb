package apiproxy

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/base/wait"
)

// retell is how often Watch resends its state, in case the load balancer has restarted.
const retell = 5 * time.Second

// Watch health-checks the servers for an external load balancer until ctx is done. It calls tell
// with the servers to disconnect and take out of rotation. These are the dead servers, provided
// that another server is ready or none has been ready yet.
func Watch(ctx context.Context, config Config, tell func(ctx context.Context, leave []string) error) {
	pool := newPool(config)
	group, ctx := errgroup.WithContext(ctx)
	pool.watchAll(ctx, group, config)
	group.Go(func() error {
		for {
			if err := tell(ctx, pool.left()); err != nil && ctx.Err() == nil {
				pool.log.Warn("cannot send API server health to the load balancer", "error", err)
			}
			if !wait.ForOr(ctx, retell, pool.changed) {
				return nil
			}
		}
	})
	_ = group.Wait() // the goroutines always return nil
}

// left returns the servers to take out of rotation. Until a server has been ready, there are no
// sessions to lose, so clients are refused rather than kept waiting.
func (p *pool) left() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	leaving := p.leaving()
	if !p.hasBegun() {
		leaving = p.dead()
	}
	var addrs []string
	for _, s := range leaving {
		addrs = append(addrs, s.addr)
	}
	return addrs
}

func (p *pool) dead() []*server {
	return slices.DeleteFunc(slices.Clone(p.servers), func(s *server) bool { return s.health != dead })
}

// leaving returns the dead servers if at least one server is sound. Otherwise it returns nil,
// because existing sessions may still work and have nowhere better to go. The caller must hold mu.
func (p *pool) leaving() []*server {
	if !slices.ContainsFunc(p.servers, (*server).sound) {
		return nil
	}
	return p.dead()
}

// sound reports whether s is ready and passed its latest check. The second condition matters on an
// overloaded host, where all servers fail but one is marked dead slightly earlier.
func (s *server) sound() bool { return s.health == ready && s.fails == 0 && !s.retired }
