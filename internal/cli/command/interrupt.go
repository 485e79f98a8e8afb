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

// Interruptible returns a context that is canceled on the first SIGINT, SIGTERM or SIGHUP, so that
// operations can clean up. The cause is failure.ErrInterrupted. A second signal calls exit(130)
// without waiting for the cleanup. Call stop to remove the signal handler.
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

// interruptState tracks child processes that run in their own process groups, so that a forced exit
// can kill them. They would otherwise outlive kluster. It also routes interrupt messages to the
// active progress display.
type interruptState struct {
	kill  chan struct{}
	group sync.WaitGroup

	mu  sync.Mutex
	say func(text string) // nil if no progress display is active
}

// print shows a line in the progress display, or writes it to w if no display is active.
func (s *interruptState) print(w io.Writer, text string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.say != nil {
		s.say(text)
		return
	}
	_, _ = fmt.Fprintln(w, "\n"+text) // the newline ends the terminal's ^C echo
}

// sayThrough sends interrupt messages to the given function until restore is called. Call restore
// before closing the progress display.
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

// killChildren requests that all child processes be killed (see Killed), and waits up to
// killTimeout.
func (s *interruptState) killChildren() {
	close(s.kill)
	done := make(chan struct{})
	go func() { s.group.Wait(); close(done) }()
	select {
	case <-done:
	case <-time.After(killTimeout):
	}
}

// Killed returns a channel that is closed on the second Ctrl-C or other interrupt. The caller must
// then kill its child process and call done, so that kluster can exit. The channel is nil if ctx
// does not come from Interruptible.
func Killed(ctx context.Context) (kill <-chan struct{}, done func()) {
	s, ok := ctx.Value(interruptKey{}).(*interruptState)
	if !ok {
		return nil, func() {}
	}
	s.group.Add(1)
	return s.kill, sync.OnceFunc(s.group.Done)
}
