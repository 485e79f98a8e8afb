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
	state := &interruptState{kill: make(chan struct{})}
	ctx, cancel := context.WithCancelCause(context.WithValue(parent, interruptKey{}, state))
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	done := make(chan struct{})
	var watch sync.WaitGroup
	received := func() bool {
		select {
		case <-done:
			return false
		case <-signals:
			return true
		}
	}
	watch.Go(func() {
		if !received() {
			return
		}
		state.print(w, "interrupted: cleaning up (press Ctrl-C again to exit immediately)")
		cancel(failure.ErrInterrupted)
		if received() {
			state.killChildren()
			exit(failure.CodeInterrupted)
		}
	})
	return ctx, func() {
		signal.Stop(signals)
		close(done)
		watch.Wait()
		cancel(nil)
	}
}

// interruptState lets a forced exit kill child processes that run in their own process groups and
// would otherwise outlive kluster. It also routes interrupt messages to the active display.
type interruptState struct {
	kill  chan struct{}
	group sync.WaitGroup

	mu  sync.Mutex
	say func(text string) // nil without a live display
}

// print prints a line through the active display, or to w if there is none.
func (s *interruptState) print(w io.Writer, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.say != nil {
		s.say(text)
		return
	}
	_, _ = fmt.Fprintln(w, "\n"+text) // the newline ends the terminal's ^C echo
}

// sayThrough sends interrupt messages to say until restore is called. Call restore before closing
// the display.
func sayThrough(ctx context.Context, say func(string)) (restore func()) {
	s, ok := ctx.Value(interruptKey{}).(*interruptState)
	if !ok {
		return func() {}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.say
	s.say = say
	return sync.OnceFunc(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.say = before
	})
}

type interruptKey struct{}

// killTimeout is how long a forced exit waits for child processes to be killed.
const killTimeout = 5 * time.Second

// killChildren notifies all callers of Killed and waits up to killTimeout for them to finish.
func (s *interruptState) killChildren() {
	close(s.kill)
	done := make(chan struct{})
	go func() { s.group.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(killTimeout):
	}
}

// Killed returns a channel that is closed on the second interrupt. The process then waits for done
// to be called before it exits. If ctx is not from Interruptible, the channel is nil.
func Killed(ctx context.Context) (kill <-chan struct{}, done func()) {
	s, ok := ctx.Value(interruptKey{}).(*interruptState)
	if !ok {
		return nil, func() {}
	}
	s.group.Add(1)
	return s.kill, sync.OnceFunc(s.group.Done)
}
