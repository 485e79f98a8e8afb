package create

import (
	"context"
	"fmt"
	"sync"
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

// awaitTurn waits until few enough clusters are starting. The function that it returns ends the turn,
// and may be called twice.
func (c *creation) awaitTurn(ctx context.Context, site *site) (endTurn func(), err error) {
	turns := cache.Turns{Dir: c.batch.CacheDir, Of: site.host.Endpoint, AtOnce: site.host.CPUs, Patience: turnTimeout}
	release := turns.Take()
	if release != nil {
		return sync.OnceFunc(release), nil
	}
	err = c.do(ctx, "turn", "Waiting for other clusters to start", func(ctx context.Context, step status.Step) error {
		step.Detail(fmt.Sprintf("waiting for other kluster create commands (the container engine has %s)", status.Count(site.host.CPUs, "CPU")))
		for release == nil {
			if !wait.For(ctx, turnPollInterval) {
				return context.Cause(ctx)
			}
			release = turns.Take()
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return sync.OnceFunc(release), nil
}
