package chaos_test

import (
	"slices"
	"sync"
	"time"
)

// Beats records the times at which a probe succeeded.
type Beats struct {
	mu sync.Mutex
	at []time.Duration
}

// Add records a success. Times must not decrease.
func (b *Beats) Add(at time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.at = append(b.at, at)
}

// Between returns the number of successes in a window and the longest gap between them. If there
// are none, the gap is the whole window.
func (b *Beats) Between(from, to time.Duration) (count int, pause time.Duration) {
	b.mu.Lock()
	list := slices.Clone(b.at)
	b.mu.Unlock()
	last := from
	for _, at := range list {
		if at < from || at > to {
			continue
		}
		count++
		pause = max(pause, at-last)
		last = at
	}
	return count, max(pause, to-last)
}
