package create

import (
	"context"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/internal/wait"
	"github.com/kluster-project/kluster/node-image/cache"
)

// Creates take turns, one for each processor of the engine. A starting cluster polls and retries until
// it is up, so a slow start costs more processor time.

const (
	turnPatience = time.Minute
	turnLook     = 200 * time.Millisecond
)

// lacksTurn takes a turn if one is free.
func (c *creation) lacksTurn() bool {
	c.turn = cache.Turns{Dir: c.CacheDir, Of: c.host.Endpoint, AtOnce: c.host.CPUs, Patience: turnPatience}.Take()
	return c.turn == nil
}

func (c *creation) awaitTurn(ctx context.Context, step status.Step) error {
	step.Detail(fmt.Sprintf("other creates keep the engine's %s busy", status.Count(c.host.CPUs, "processor")))
	for c.lacksTurn() {
		if !wait.For(ctx, turnLook) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// endTurn may be repeated.
func (c *creation) endTurn() {
	if c.turn != nil {
		c.turn()
		c.turn = nil
	}
}
