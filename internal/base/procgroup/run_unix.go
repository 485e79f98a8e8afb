//go:build unix

package procgroup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/kluster-project/kluster/internal/base/host"
)

var (
	endingSignals = []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT}
	otherSignals  = []os.Signal{syscall.SIGUSR1, syscall.SIGUSR2, syscall.SIGWINCH, syscall.SIGTSTP}
)

const pollInterval = 20 * time.Millisecond

// group is a running process group. Its ID is that of its first process, the leader.
type group struct {
	id       int
	grace    time.Duration
	terminal *terminal
	// terminate and kill fire when the group is due for SIGTERM and SIGKILL.
	terminate, kill <-chan time.Time
	// asked is true if the group has received a signal that asks it to exit.
	asked bool
}

func run(ctx context.Context, cmd *exec.Cmd, grace time.Duration) (int, error) {
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, slices.Concat(endingSignals, otherSignals)...)
	defer signal.Stop(signals)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	g := &group{id: cmd.Process.Pid, grace: grace, terminal: openTerminal()}
	defer g.terminal.close()
	defer startGuard(g.id)()
	status, err := g.supervise(ctx, signals)
	_ = cmd.Wait() // the leader is reaped already, so this only finishes copying the output
	return status, err
}

// startGuard starts a process that kills a group if this process dies. On a host without a shell, the
// group runs unguarded.
func startGuard(id int) (stop func()) {
	guard := exec.Command("/bin/sh", "-c", `read -r line; kill -s KILL -- "-$0"`, strconv.Itoa(id)) //nolint:noctx // it must outlive this process
	host.Detach(guard)
	_, err := guard.StdinPipe()
	if err != nil || guard.Start() != nil {
		return func() {}
	}
	return func() {
		_ = guard.Process.Kill()
		_ = guard.Wait()
	}
}

// change is a stop or the exit of the leader.
type change struct {
	status syscall.WaitStatus
	err    error
}

func (g *group) watchLeader(changes chan<- change) {
	for {
		var c change
		_, c.err = syscall.Wait4(g.id, &c.status, syscall.WUNTRACED, nil)
		if errors.Is(c.err, syscall.EINTR) {
			continue
		}
		changes <- c
		if !c.isStop() {
			return
		}
	}
}

// isStop does not use WaitStatus.Stopped, which is false for SIGSTOP on macOS.
func (c change) isStop() bool { return c.err == nil && !c.status.Exited() && !c.status.Signaled() }

func (c change) exitStatus() (int, error) {
	switch {
	case c.err != nil:
		return 0, fmt.Errorf("waiting for the command: %w", c.err)
	case c.status.Signaled():
		return 128 + int(c.status.Signal()), nil
	}
	return c.status.ExitStatus(), nil
}

func (g *group) supervise(ctx context.Context, signals <-chan os.Signal) (int, error) {
	changes, canceled := make(chan change), ctx.Done()
	go g.watchLeader(changes)
	var exit *change
	var poll <-chan time.Time
	for {
		select {
		case s := <-signals:
			g.forward(s)
		case c := <-changes:
			if c.isStop() {
				g.onStop(c.status.StopSignal())
				continue
			}
			exit = &c
			g.onExit()
		case <-g.terminate:
			g.forward(syscall.SIGTERM)
		case <-g.kill:
			g.signal(syscall.SIGKILL)
		case <-canceled:
			canceled = nil
			g.signal(syscall.SIGKILL)
		case <-poll:
		}
		if exit != nil && !hasProcesses(g.id) {
			return exit.exitStatus()
		}
		if exit != nil {
			poll = time.After(pollInterval)
		}
	}
}

func (g *group) signal(s syscall.Signal) { _ = syscall.Kill(-g.id, s) } // the group may be gone

func (g *group) forward(s os.Signal) {
	number, _ := s.(syscall.Signal)
	g.signal(number)
	if !slices.Contains(endingSignals, s) {
		return
	}
	g.signal(syscall.SIGCONT) // a stopped process could not exit
	if !g.asked {
		g.asked, g.kill = true, time.After(g.grace)
	}
}

// onStop does what a shell would. The group starts in the background, so that the caller's job keeps
// the terminal and Ctrl-C unless the command is interactive.
func (g *group) onStop(s syscall.Signal) {
	needsTerminal := s == syscall.SIGTTIN || s == syscall.SIGTTOU
	if !needsTerminal && s != syscall.SIGTSTP {
		return // whoever sent SIGSTOP also sends SIGCONT
	}
	if !needsTerminal || !g.terminal.passTo(g.id) {
		g.terminal.suspend()
	}
	g.signal(syscall.SIGCONT)
}

// onExit ends the processes that the leader left behind. If they already have a signal, they get time to
// clean up first. They still need SIGTERM, because a shell's background jobs ignore SIGINT.
func (g *group) onExit() {
	g.terminal.takeBack()
	if g.asked {
		g.terminate = time.After(g.grace / 3)
		return
	}
	g.forward(syscall.SIGTERM)
}
