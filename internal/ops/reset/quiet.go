package reset

import (
	"context"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
)

const (
	// quietPeriod is how long no object may change before operators count as finished.
	quietPeriod  = 2 * time.Second
	quietTimeout = 30 * time.Second
)

// awaitQuiet waits for a period in which "kluster diff" would report no change, starting from the
// state before. If there is no such period within quietTimeout, it returns the last change.
func awaitQuiet(ctx context.Context, before state, read func(context.Context) (state, error)) (lastChange string, err error) {
	deadline := time.Now().Add(quietTimeout)
	for {
		if !wait.For(ctx, quietPeriod) {
			return "", context.Cause(ctx)
		}
		after, err := read(ctx)
		if err != nil {
			return "", err
		}
		changes := changesOf(newBaseline(before).compare(after))
		if len(changes) == 0 {
			return "", nil
		}
		if time.Now().After(deadline) {
			return changes[0].String(), nil
		}
		before = after
	}
}
