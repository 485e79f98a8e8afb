package apiproxy

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
)

// resendInterval is how often Watch resends its state, in case the load balancer has restarted.
const resendInterval = 5 * time.Second

// Watch health-checks the servers for an external load balancer until ctx is done. It calls exclude
// with the dead servers, which the caller should disconnect and take out of rotation. Dead servers
// are only excluded if another server is ready, or if no server has been ready yet.
func Watch(ctx context.Context, config Config, exclude func(ctx context.Context, addrs []string) error) {
	pool := newPool(config)
	var checks sync.WaitGroup
	defer checks.Wait()
	checks.Go(func() { pool.watchAll(ctx, config) })
	for running := true; running; running = wait.ForOr(ctx, resendInterval, pool.changed) {
		if err := exclude(ctx, pool.excluded()); err != nil && ctx.Err() == nil {
			pool.log.Warn("cannot send API server health to the load balancer", "error", err)
		}
	}
}

// excluded returns the servers to take out of rotation. Before the first server is ready, this may
// be all of them: no sessions can be lost yet, and clients are refused instead of left waiting.
func (p *pool) excluded() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	unusable := p.unusable()
	if !p.hasBeenReady() {
		unusable = p.dead()
	}
	var addrs []string
	for _, s := range unusable {
		addrs = append(addrs, s.addr)
	}
	return addrs
}

func (p *pool) dead() []*server {
	return slices.DeleteFunc(slices.Clone(p.servers), func(s *server) bool { return s.health != dead })
}

// unusable returns the dead servers. If no server is healthy, it returns nil, because existing
// sessions may still work and their clients have no alternative. The caller must hold mu.
func (p *pool) unusable() []*server {
	if !slices.ContainsFunc(p.servers, (*server).healthy) {
		return nil
	}
	return p.dead()
}

// healthy reports whether s is ready and passed its latest check. On an overloaded host, all
// servers fail their checks, but some are marked dead later than others and still look ready.
func (s *server) healthy() bool { return s.health == ready && s.fails == 0 && !s.retired }
