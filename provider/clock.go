package provider

import (
	"context"
	"time"
)

// ClockAhead returns how far the nodes' clock is ahead of this host's. It is negative for a VM whose
// clock stopped while the host slept, and 0 if the difference is unknown or too small to measure.
func ClockAhead(ctx context.Context, p Provider) time.Duration {
	if measure := p.Abilities().ClockAhead; measure != nil {
		return measure(ctx)
	}
	return 0
}

// NodeTime converts a time of this host to the nodes' clock, so that it can be compared with the
// timestamps of nodes and API objects. The zero time stays zero.
func NodeTime(ctx context.Context, p Provider, t time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	return t.Add(ClockAhead(ctx, p))
}

// SigningTime returns the earlier of the two clocks' times, so that a new certificate is valid on both.
func SigningTime(ctx context.Context, p Provider) time.Time {
	return time.Now().Add(min(0, ClockAhead(ctx, p)))
}
