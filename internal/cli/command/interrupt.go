package command

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
)

// Interruptible returns a context that the first SIGINT, SIGTERM or SIGHUP cancels with cause
// failure.ErrInterrupted, so that operations can clean up. A second signal calls exit(130) without
// waiting for that cleanup. stop removes the signal handler.
func Interruptible(parent context.Context, w io.Writer, exit func(code int)) (ctx context.Context, stop func()) {
	last := &lastCall{kill: make(chan struct{})}
	ctx, cancel := context.WithCancelCause(context.WithValue(parent, lastCallKey{}, last))
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	done := make(chan struct{})
	var watch sync.WaitGroup
	watch.Go(func() { onSignals(signals, done, w, last, cancel, func(code int) { last.end(); exit(code) }) })
	return ctx, func() {
		signal.Stop(signals)
		close(done)
		watch.Wait()
		cancel(nil)
	}
}

func onSignals(signals <-chan os.Signal, done <-chan struct{}, w io.Writer, last *lastCall, cancel context.CancelCauseFunc, exit func(int)) {
	for first := true; ; first = false {
		select {
		case <-done:
			return
		case <-signals:
			if !first {
				exit(failure.CodeInterrupted)
				return
			}
			last.tell(w, "interrupted: cleaning up (press Ctrl-C again to exit immediately)")
			cancel(failure.ErrInterrupted)
		}
	}
}

// lastCall lets a forced exit kill child processes that run in their own process groups and would
// otherwise outlive kluster. It also routes interrupt messages to the active display.
type lastCall struct {
	kill  chan struct{}
	group sync.WaitGroup

	mu  sync.Mutex
	say func(text string) // nil without a live display
}

// tell prints a line through the active display, or to w if there is none.
func (l *lastCall) tell(w io.Writer, text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.say != nil {
		l.say(text)
		return
	}
	_, _ = fmt.Fprintln(w, "\n"+text) // the newline ends the terminal's ^C echo
}

// sayThrough sends interrupt messages to say until unsay is called. Call unsay before closing the
// display.
func sayThrough(ctx context.Context, say func(string)) (unsay func()) {
	l, ok := ctx.Value(lastCallKey{}).(*lastCall)
	if !ok {
		return func() {}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	before := l.say
	l.say = say
	return sync.OnceFunc(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.say = before
	})
}

type lastCallKey struct{}

// lastCallTime is how long a forced exit waits for child processes to be killed.
const lastCallTime = 5 * time.Second

// end notifies all callers of Killed and waits up to lastCallTime for them to finish.
func (l *lastCall) end() {
	close(l.kill)
	done := make(chan struct{})
	go func() { l.group.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(lastCallTime):
	}
}

// Killed returns a channel that is closed on the second interrupt. The process then waits for done
// to be called before it exits. If ctx is not from Interruptible, the channel is nil.
func Killed(ctx context.Context) (kill <-chan struct{}, done func()) {
	l, ok := ctx.Value(lastCallKey{}).(*lastCall)
	if !ok {
		return nil, func() {}
	}
	l.group.Add(1)
	return l.kill, sync.OnceFunc(l.group.Done)
}
