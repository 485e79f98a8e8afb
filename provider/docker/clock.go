package docker

import (
	"context"
	"sync"
	"time"

	"github.com/docker/docker/api/types/system"
)

// clockLife is how long a comparison of the clocks holds. A VM's clock stops while its host sleeps.
const clockLife = time.Minute

// clock compares the engine's clock with this host's.
type clock struct {
	mu       sync.Mutex
	ahead    time.Duration
	measured time.Time
}

// fetchInfo asks for the engine's system info, which includes its time.
func (p *Provider) fetchInfo(ctx context.Context) (system.Info, error) {
	before := time.Now()
	info, err := p.api.Info(ctx)
	if err != nil {
		return info, err
	}
	after := time.Now()
	p.clock.mu.Lock()
	defer p.clock.mu.Unlock()
	p.clock.ahead, p.clock.measured = 0, after.Round(0) // the monotonic clock may stop in a sleep too
	// The engine reads its time first, and then takes a while to collect the rest.
	if engine, err := time.Parse(time.RFC3339Nano, info.SystemTime); err == nil && (engine.Before(before) || engine.After(after)) {
		p.clock.ahead = engine.Sub(before)
	}
	return info, nil
}

// clockAhead implements provider.Abilities.ClockAhead.
func (p *Provider) clockAhead(ctx context.Context) time.Duration {
	_, _ = p.info(ctx) // on error, the last measurement holds
	if _, isFresh := p.clock.read(); !isFresh {
		_, _ = p.fetchInfo(ctx)
	}
	ahead, _ := p.clock.read()
	return ahead
}

func (c *clock) read() (ahead time.Duration, isFresh bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ahead, time.Since(c.measured) < clockLife
}
