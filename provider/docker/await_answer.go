package docker

import (
	"context"
	"time"
)

// awaitingAnswer returns the context for a request that creates something. Docker finishes such a
// request even if the client hangs up, possibly after a rollback has looked for the result. So a
// request that has been sent gets cleanupTimeout to finish after ctx ends.
func awaitingAnswer(ctx context.Context) (context.Context, context.CancelFunc) {
	if ctx.Err() != nil {
		return context.WithCancel(ctx)
	}
	request, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		select {
		case <-request.Done():
		case <-time.After(cleanupTimeout):
			cancel(context.Cause(ctx))
		}
	})
	return request, func() {
		stop()
		cancel(nil)
	}
}
