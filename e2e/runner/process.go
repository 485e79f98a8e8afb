package runner

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"syscall"
	"time"
)

var (
	// errKilled means that the run was stopped through Options.Kill.
	errKilled = errors.New("killed")
	// errTimedOut means that the run reached its deadline.
	errTimedOut = errors.New("the run timed out")
)

// wait waits for the suite to exit, and stops the suite on cancellation, Options.Kill or timeout.
// The first result is the error from cmd.Wait. The second is the reason for stopping the suite, or
// nil.
func (r *run) wait(ctx context.Context, cmd *exec.Cmd) (exit, ended error) {
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	kill := func(cause error) (error, error) {
		r.killed.Store(true)
		r.guard.signal(syscall.SIGKILL)
		return <-done, cause
	}
	// Ginkgo normally enforces the deadline itself.
	overdue := time.NewTimer(time.Until(r.Deadline) + r.Grace)
	defer overdue.Stop()
	select {
	case exit := <-done:
		return exit, nil
	case <-r.Kill:
		return kill(errKilled)
	case <-overdue.C:
		return kill(fmt.Errorf("%w; killed the suite because it did not exit within %s", errTimedOut, r.Grace))
	case <-ctx.Done():
	}
	cause := context.Cause(ctx)
	r.guard.signal(syscall.SIGINT)
	grace := time.NewTimer(r.Grace)
	defer grace.Stop()
	select {
	case exit := <-done:
		return exit, cause
	case <-r.Kill:
		return kill(fmt.Errorf("%w; killed the suite", cause))
	case <-grace.C:
		return kill(fmt.Errorf("%w; killed the suite because it did not exit within %s", cause, r.Grace))
	}
}
