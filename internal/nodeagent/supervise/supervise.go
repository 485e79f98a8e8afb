// Package supervise is a minimal init for the load balancer container. It keeps one process
// running, forwards signals to it, and reaps orphaned processes.
package supervise

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/base/wait"
)

// Process is a command to keep running.
type Process struct {
	Args []string
	// Signals maps each received signal to the signal that is forwarded. Other signals are not
	// forwarded.
	Signals map[os.Signal]unix.Signal
	// StopSignals lists the signals after which the process is not restarted.
	StopSignals map[os.Signal]bool
	// Pause is the delay before a restart.
	Pause time.Duration
	Log   *slog.Logger
}

// Run starts the process and restarts it whenever it exits. After one of the StopSignals, Run
// returns the exit status instead. The channel must carry incoming signals, including SIGCHLD.
func (p *Process) Run(ctx context.Context, signals <-chan os.Signal) (int, error) {
	for {
		pid, err := p.start()
		if err != nil {
			return 0, err
		}
		code, last := p.wait(ctx, pid, signals)
		if last {
			return code, nil
		}
		p.Log.Warn("process exited; restarting it", "program", p.Args[0], "code", code)
		killGroup(pid)
		if !wait.For(ctx, p.Pause) {
			return code, nil
		}
	}
}

func (p *Process) start() (int, error) {
	process, err := os.StartProcess(p.Args[0], p.Args, &os.ProcAttr{
		Env: os.Environ(), Files: []*os.File{nil, os.Stdout, os.Stderr},
		Sys: &unix.SysProcAttr{Setpgid: true},
	})
	if err != nil {
		return 0, fmt.Errorf("starting %s: %w", p.Args[0], err)
	}
	pid := process.Pid
	// Release the handle, because reap waits for this process along with all other children.
	return pid, process.Release()
}

// killGroup ends the children of an exited process, which would keep its ports. As orphans they are
// children of PID 1, so it can wait for them.
func killGroup(pid int) {
	_ = unix.Kill(-pid, unix.SIGKILL) // the group may be empty
	for {
		_, err := unix.Wait4(-pid, nil, 0, nil)
		if err != nil && !errors.Is(err, unix.EINTR) {
			return
		}
	}
}

// wait forwards signals until pid exits.
func (p *Process) wait(ctx context.Context, pid int, signals <-chan os.Signal) (code int, last bool) {
	done := ctx.Done()
	for {
		var got os.Signal
		select {
		case got = <-signals:
		case <-done:
			got, done = unix.SIGTERM, nil
		}
		if signal, ok := p.Signals[got]; ok {
			last = last || p.StopSignals[got]
			// The process may already have exited, which reap detects below.
			_ = unix.Kill(pid, signal)
		}
		// Reap after every signal, not just SIGCHLD, because signals can be dropped in a burst.
		if code, ended := reap(pid); ended {
			return code, last
		}
	}
}

// reap collects all exited children and reports whether pid was among them.
func reap(pid int) (code int, ended bool) {
	for {
		var status unix.WaitStatus
		got, err := unix.Wait4(-1, &status, unix.WNOHANG, nil)
		if err == unix.EINTR {
			continue
		}
		if err != nil || got <= 0 {
			return code, ended
		}
		if got == pid {
			code, ended = exitCode(status), true
		}
	}
}

// exitCode returns the shell-style exit status: 128 plus the signal number for a killed process.
func exitCode(status unix.WaitStatus) int {
	if status.Signaled() {
		return 128 + int(status.Signal())
	}
	return status.ExitStatus()
}
