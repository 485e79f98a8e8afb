package wait

import (
	"context"
	"time"

	"github.com/kluster-project/kluster/internal/base/host"
)

const (
	// rest is the length of a pause as a multiple of the poll's cost. It limits polling to 1/30 of
	// a CPU, so that polling does not slow down the awaited work.
	rest = 29
	// After a wait has lasted "brief", the pause is computed with slowRest instead of "rest". This
	// happens only on a slow or busy host. Up to five processes poll while a cluster is created,
	// some for several conditions, and together they should use at most 1/20 of a CPU.
	brief    = 20 * time.Second
	slowRest = 199
	// waitedPerPause makes the pause at least 1/200 of the time waited so far: 0.3 s after a
	// minute. This minimum is capped at longestOthers, so that nodes notice quickly when the API
	// server returns after an hour's outage.
	waitedPerPause = 200
	// These cap the pause. The first applies to the pause computed from this process's CPU time,
	// and the second to the pause that limits the load on other processes.
	longest, longestOthers = 10 * time.Second, 2 * time.Second
)

// Pacer spaces out polls so that they take little CPU time from the work being waited for.
type Pacer struct {
	every  time.Duration
	others bool

	first time.Time // start of the wait
	began time.Time // start of the last poll
	used  time.Duration
}

// Every returns a Pacer with the given minimum pause. Use it for polls that load only this process.
func Every(pause time.Duration) *Pacer {
	return (&Pacer{every: pause, first: time.Now()}).start()
}

// EveryExpensive is like Every, for polls that also load other local processes, such as the container
// engine. The pause also grows with the poll's wall-clock time.
func EveryExpensive(pause time.Duration) *Pacer {
	return (&Pacer{every: pause, others: true, first: time.Now()}).start()
}

func (p *Pacer) start() *Pacer {
	p.began, p.used = time.Now(), host.CPUTime()
	return p
}

// For waits until the next poll is due. It returns false if ctx is done first.
func (p *Pacer) For(ctx context.Context) bool { return p.ForOr(ctx, nil) }

// ForOr is like For, but returns early when it receives from nudge.
func (p *Pacer) ForOr(ctx context.Context, nudge <-chan struct{}) bool {
	waited := time.Since(p.first)
	pause := max(p.pause(waited, time.Since(p.began), host.CPUTime()-p.used), min(waited/waitedPerPause, longestOthers))
	ok := ForOr(ctx, pause, nudge)
	p.start()
	return ok
}

// pause returns the delay after a poll, given the poll's wall-clock time (took) and CPU time
// (used). The CPU time includes other goroutines, so it is capped at the wall-clock time.
func (p *Pacer) pause(waited, took, used time.Duration) time.Duration {
	times := time.Duration(rest)
	if waited > brief {
		times = slowRest
	}
	pause := max(p.every, min(times*min(used, took), longest))
	if p.others {
		pause = max(pause, min(times*took, longestOthers))
	}
	return pause
}
