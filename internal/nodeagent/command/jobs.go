package command

import (
	"context"
	"log/slog"
	"sync"
)

// jobs owns the daemon's background jobs. A job that ends does not end the others, or the API proxy.
type jobs struct {
	log     *slog.Logger
	running sync.WaitGroup
}

// start runs a job until ctx ends, and reports it if it ends earlier.
func (j *jobs) start(ctx context.Context, name string, run func(context.Context) error) {
	j.running.Go(func() {
		err := run(ctx)
		switch {
		case ctx.Err() != nil:
		case err != nil:
			j.log.Error("a background job failed", "job", name, "error", err)
		default:
			j.log.Info("a background job ended", "job", name)
		}
	})
}

// infallible adapts a job that handles its own errors.
func infallible(run func(context.Context)) func(context.Context) error {
	return func(ctx context.Context) error {
		run(ctx)
		return nil
	}
}
