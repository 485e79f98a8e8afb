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

// wait waits for the suite to exit, and stops it on cancellation, Options.Kill or timeout. It
// returns the error from cmd.Wait and, if it stopped the suite, the reason for doing so.
func (r *run) wait(ctx context.Context, cmd *exec.Cmd, guard *guard) (exit, ended error) {
	done := make(chan error, 1)
	go func() { done <- cmd.Wait() }()
	kill := func(cause error) (error, error) {
		guard.signal(syscall.SIGKILL)
		return <-done, cause
	}
	// This timer is a fallback, because Ginkgo normally enforces the deadline itself.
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
	guard.signal(syscall.SIGINT)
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
