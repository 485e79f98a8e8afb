package wait

import (
	"context"
	"time"

	"github.com/kluster-project/kluster/internal/base/host"
)

const (
	// rest is the ratio of the pause to the time that a poll takes. Polling therefore uses at most
	// 1/30 of a CPU and does not slow down the awaited work.
	rest = 29
	// slowRest replaces "rest" once a wait lasts longer than "brief", which happens only on a slow
	// or busy host. The goal is at most 1/20 of a CPU for all polling during cluster creation, when
	// up to five processes each poll one or more conditions.
	brief    = 20 * time.Second
	slowRest = 199
	// waitedPerPause makes the pause at least 1/200 of the time waited so far (0.3 s after a
	// minute). This minimum is capped at longestOthers, so that nodes quickly detect a recovered
	// API server even after a long outage.
	waitedPerPause = 200
	// "longest" caps a pause that is based on this process's CPU time. longestOthers caps a pause
	// that is meant to reduce the load on other processes.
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

// Every returns a Pacer with the given minimum pause. Use it if polling uses CPU time only in this
// process.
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

// ForOr is like For, but returns early if a value arrives on the nudge channel.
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
