package apiproxy

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/wait"
)

// retell is how often Watch repeats itself: the load balancer may have started again and
// know nothing.
const retell = 5 * time.Second

// Watch checks the servers for a load balancer that keeps the sessions itself, until ctx
// ends. tell gets those that sessions shall leave at once and that get no new ones: the dead
// ones while another is ready, or before any is.
func Watch(ctx context.Context, config Config, tell func(ctx context.Context, leave []string) error) {
	pool := newPool(config)
	group, ctx := errgroup.WithContext(ctx)
	pool.watchAll(ctx, group, config)
	group.Go(func() error {
		for {
			if err := tell(ctx, pool.left()); err != nil && ctx.Err() == nil {
				pool.log.Warn("the load balancer was not told which API servers are ready", "error", err)
			}
			if !wait.ForOr(ctx, retell, pool.changed) {
				return nil
			}
		}
	})
	_ = group.Wait() // nothing in it fails
}

// left are the servers that nobody stays with. Until the first one is ready nobody has a
// session to lose, and is rather turned away at once than kept waiting.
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

// leaving are the dead servers while another is surely ready; while none is, sessions are
// left where they are, since they may yet work and there is nothing better. It is called with
// mu held.
func (p *pool) leaving() []*server {
	if !slices.ContainsFunc(p.servers, (*server).sound) {
		return nil
	}
	return p.dead()
}

// sound servers are ready and have passed their last check too: when a machine is too busy
// for all of them, one is found dead a little before the others.
func (s *server) sound() bool { return s.health == ready && s.fails == 0 && !s.retired }
