package wait

import (
	"context"
	"time"

	"github.com/kluster-project/kluster/internal/base/host"
)

const (
	// After each poll, pause for 29 times as long as the poll took. Polling then uses at most 1/30
	// of a CPU and does not slow down the work being waited for.
	rest = 29
	// After 20 seconds of waiting, assume that the host is busy and limit polling to 1/200 of a CPU.
	// Up to five processes poll during cluster creation, and their total must stay under 5% of a CPU.
	brief    = 20 * time.Second
	slowRest = 199
	// Pause for at least 1/200 of the time waited so far (0.3 s after a minute). This minimum stops
	// growing at 2 seconds, so that recovery from a long outage is still noticed quickly.
	waitedPerPause = 200
	// Maximum pause: 10 seconds if based on a poll's CPU time, 2 seconds if based on its duration.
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

// EveryExpensive is like Every, but the pause also grows with each poll's wall-clock time. Use it
// if polling costs CPU time in other local processes, such as the container engine.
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
// (used). CPU time is measured for the whole process, so it is capped at the wall-clock time.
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
