package wait

import (
	"context"
	"errors"
	"time"

	"github.com/cenkalti/backoff/v5"
)

// Backoff says how often to try an operation, and how long to pause in between.
type Backoff struct {
	// Tries includes the first one. If it is 0, only the context ends the retries.
	Tries uint
	// The pause starts at First. It doubles until it reaches Longest, if that is longer.
	First, Longest time.Duration
}

// Retry calls try until it succeeds or returns a [Permanent] error. It returns the last error, or the
// context's cause if that ended the retries.
func (b Backoff) Retry(ctx context.Context, try func() error) error {
	operation := func() (struct{}, error) { return struct{}{}, try() }
	_, err := backoff.Retry(ctx, operation,
		backoff.WithBackOff(b.pauses()), backoff.WithMaxTries(b.Tries), backoff.WithMaxElapsedTime(0))

	// After the last try, the library leaves the mark on, which would end a caller's retries too.
	if marked, isMarked := errors.AsType[*backoff.PermanentError](err); isMarked {
		return marked.Err
	}
	return err
}

func (b Backoff) pauses() *backoff.ExponentialBackOff {
	return &backoff.ExponentialBackOff{InitialInterval: b.First, Multiplier: 2, MaxInterval: max(b.First, b.Longest)}
}

// Permanent marks an error that another try would not fix. It returns nil for nil.
func Permanent(err error) error { return backoff.Permanent(err) }

// After asks Retry for another try after the given pause, instead of the usual one.
func After(pause time.Duration) error { return &backoff.RetryAfterError{Duration: pause} }
