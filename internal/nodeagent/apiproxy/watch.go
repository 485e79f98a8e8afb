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

// Watch health-checks the API servers for a load balancer until ctx is done. It passes the dead
// servers to exclude(), which should disconnect them and take them out of rotation. After startup,
// dead servers are excluded only while another server is healthy.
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

// excluded returns the API servers that the load balancer should skip. During startup it may return
// all of them, so that clients fail fast; there are no connections to break yet.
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

// unusable returns the dead servers that are at fault, but only if their clients have a healthy server
// to switch to. Otherwise the existing connections may still work. The caller must hold mu.
func (p *pool) unusable() []*server {
	if !p.anyHealthy() {
		return nil
	}
	return slices.DeleteFunc(p.dead(), func(s *server) bool { return !s.atFault })
}

func (p *pool) anyHealthy() bool { return slices.ContainsFunc(p.servers, (*server).healthy) }

// healthy reports whether s is ready and passed its latest check. Both are needed, because a server
// stays in the ready state until several checks in a row have failed.
func (s *server) healthy() bool { return s.health == ready && s.fails == 0 && !s.retired }
