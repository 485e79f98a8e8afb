package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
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

// process is a suite that has been started.
type process struct {
	exited <-chan error
	signal func(syscall.Signal)
	end    func() // releases everything, once the suite has exited
}

// start starts the suite. A local one runs in dir, unless it has a WorkDir.
func (r *run) start(ctx context.Context, args []string, dir string, log *os.File) (process, error) {
	if r.Remote != nil {
		return startRemote(ctx, r.Remote, args, log), nil
	}
	cmd := exec.Command(args[0], args[1:]...) //nolint:noctx // cancellation must interrupt the suite, not kill it
	cmd.Dir = cmp.Or(r.WorkDir, dir)
	cmd.Env = append(os.Environ(), r.Env...)
	cmd.Stdout = log
	cmd.Stderr = log

	guard, err := newGuard(r.Grace, r.Lock)
	if err != nil {
		return process{}, err
	}
	if err := guard.start(cmd); err != nil {
		guard.end()
		return process{}, fmt.Errorf("starting the suite: %w", err)
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	return process{exited: exited, signal: guard.signal, end: guard.end}, nil
}

// wait waits for the suite to exit, and stops it on cancellation, Options.Kill or timeout. It
// returns the suite's exit status and, if it stopped the suite, the reason for doing so.
func (r *run) wait(ctx context.Context, suite process) (exit, ended error) {
	kill := func(cause error) (error, error) {
		suite.signal(syscall.SIGKILL)
		return <-suite.exited, cause
	}
	// This timer is a fallback, because Ginkgo normally enforces the deadline itself.
	overdue := time.NewTimer(time.Until(r.Deadline) + r.Grace)
	defer overdue.Stop()
	select {
	case exit := <-suite.exited:
		return exit, nil
	case <-r.Kill:
		return kill(errKilled)
	case <-overdue.C:
		return kill(fmt.Errorf("%w; killed the suite because it did not exit within %s", errTimedOut, r.Grace))
	case <-ctx.Done():
	}
	cause := context.Cause(ctx)
	suite.signal(syscall.SIGINT)
	grace := time.NewTimer(r.Grace)
	defer grace.Stop()
	select {
	case exit := <-suite.exited:
		return exit, cause
	case <-r.Kill:
		return kill(fmt.Errorf("%w; killed the suite", cause))
	case <-grace.C:
		return kill(fmt.Errorf("%w; killed the suite because it did not exit within %s", cause, r.Grace))
	}
}
