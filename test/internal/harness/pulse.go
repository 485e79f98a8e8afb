package harness

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// Pulse records the results of a probe that runs ten times a second.
type Pulse struct {
	mu       sync.Mutex
	answers  int
	at       time.Time // time of the last success, or the start time
	gap      time.Duration
	failures map[string]int // count by error message
}

// Follow runs the given probe repeatedly, with a one-second timeout for each call. It stops when
// the spec ends. If called from BeforeAll, it stops when the Ordered container ends.
func Follow(ctx context.Context, ask func(context.Context) error) *Pulse {
	p := &Pulse{at: time.Now(), failures: map[string]int{}}
	repeatInBackground(ctx, func(ctx context.Context) { p.beat(ctx, ask) })
	return p
}

func (p *Pulse) beat(ctx context.Context, ask func(context.Context) error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	err := ask(ctx)
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil {
		p.failures[err.Error()]++
		return
	}
	p.answers++
	p.gap = max(p.gap, time.Since(p.at))
	p.at = time.Now()
}

// Gap returns the longest time without a successful probe.
func (p *Pulse) Gap() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(p.gap, time.Since(p.at)) // include the current gap
}

func (p *Pulse) String() string {
	gap := p.Gap()
	p.mu.Lock()
	defer p.mu.Unlock()
	return fmt.Sprintf("%d responses, longest gap %s; errors: %v", p.answers, gap.Round(10*time.Millisecond), p.failures)
}
