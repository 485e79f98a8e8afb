package wait

import (
	"context"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v5"
)

// Pace spaces out polls. [Every] and [EveryExpensive] slow down on a busy host, and [Steady] and
// [Doubling] do not.
type Pace interface {
	// For waits until the next poll is due. It returns false if ctx is done first.
	For(ctx context.Context) bool
}

// Steady returns a Pace with a fixed pause.
func Steady(pause time.Duration) Pace { return Doubling(pause, pause) }

// Doubling returns a Pace for a condition that usually comes true at once.
func Doubling(first, longest time.Duration) Pace {
	return scheduled{Backoff{First: first, Longest: longest}.pauses()}
}

type scheduled struct{ pauses backoff.BackOff }

func (s scheduled) For(ctx context.Context) bool { return For(ctx, s.pauses.NextBackOff()) }

// Poll calls ask until it returns true or an error, or until ctx is done.
func Poll(ctx context.Context, pace Pace, ask func(context.Context) (bool, error)) error {
	for {
		ok, err := ask(ctx)
		if err != nil {
			return CauseOr(ctx, err)
		}
		if ok {
			return nil
		}
		if ctx.Err() != nil || !pace.For(ctx) {
			return context.Cause(ctx)
		}
	}
}

// Until polls a check until it passes. If ctx is done first, it returns the check's last complaint.
func Until(ctx context.Context, pace Pace, check func(context.Context) error) error {
	var complaint error
	_ = Poll(ctx, pace, func(ctx context.Context) (bool, error) {
		err := check(ctx)
		if err == nil || complaint == nil || ctx.Err() == nil { // the deadline itself explains nothing
			complaint = err
		}
		return err == nil, nil
	})
	return complaint
}

// Guard returns a context that ends with the first error of check, which runs once in each period until stop returns.
func Guard(ctx context.Context, period time.Duration, check func(context.Context) error) (guarded context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		for For(ctx, period) {
			if err := check(ctx); err != nil {
				cancel(err)
			}
		}
	})
	return ctx, func() {
		cancel(nil)
		running.Wait()
	}
}
