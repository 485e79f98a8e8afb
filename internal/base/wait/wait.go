// Package wait sleeps, polls a condition and retries an operation, each until a context is done.
package wait

import (
	"context"
	"errors"
	"time"
)

// For sleeps for d. It returns false as soon as ctx is done.
func For(ctx context.Context, d time.Duration) bool { return ForOr(ctx, d, nil) }

// ForOr is like For, but returns true early if a value arrives on the nudge channel.
func ForOr(ctx context.Context, d time.Duration, nudge <-chan struct{}) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
	case <-nudge:
	}
	return true
}

// Nudge sends on c without blocking. c should have capacity 1, so that pending nudges coalesce.
func Nudge(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// CauseOr returns the reason why ctx is done, or err if it is not.
func CauseOr(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// Interruption returns the reason why ctx was canceled. It returns nil if ctx is live, or has timed out.
func Interruption(ctx context.Context) error {
	if errors.Is(ctx.Err(), context.Canceled) {
		return context.Cause(ctx)
	}
	return nil
}
