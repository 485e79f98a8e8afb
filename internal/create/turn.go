package create

import (
	"context"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/node-image/cache"
)

// The number of concurrent "kluster create" commands is limited to the container engine's CPU
// count. Starting more clusters at once only wastes CPU time on polling and retries.

const (
	turnTimeout      = time.Minute
	turnPollInterval = 200 * time.Millisecond
)

// lacksTurn tries to acquire the semaphore that limits concurrent "kluster create" commands. It
// returns true if the semaphore is full.
func (c *creation) lacksTurn() bool {
	c.releaseTurn = cache.Turns{Dir: c.CacheDir, Of: c.host.Endpoint, AtOnce: c.host.CPUs, Patience: turnTimeout}.Take()
	return c.releaseTurn == nil
}

func (c *creation) awaitTurn(ctx context.Context, step status.Step) error {
	step.Detail(fmt.Sprintf("waiting for other kluster create commands (the container engine has %s)", status.Count(c.host.CPUs, "CPU")))
	for c.lacksTurn() {
		if !wait.For(ctx, turnPollInterval) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// endTurn releases the slot for creating a cluster, if one is held. It is idempotent.
func (c *creation) endTurn() {
	if c.releaseTurn != nil {
		c.releaseTurn()
		c.releaseTurn = nil
	}
}
