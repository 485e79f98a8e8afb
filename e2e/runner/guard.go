//go:build unix

package runner

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"strconv"
	"syscall"
	"time"
)

// guardScript stops the suite if kluster exits, which closes the script's stdin. The suite gets $1
// seconds to clean up before it is killed.
const guardScript = `
trap '' INT TERM HUP
PATH=$PATH:/usr/bin:/bin
pid=
echo ready
while read -r line; do pid=$line; done
kill -INT 0
left=$1
while [ "$pid" ] && kill -0 "$pid" 2>/dev/null && [ "$left" -gt 0 ]; do
	sleep 1
	left=$((left - 1))
done
kill -KILL 0
`

// guard is a watchdog that stops the suite when the runner exits or is killed. It runs as a shell
// process, which is the leader of the suite's process group.
type guard struct {
	cmd   *exec.Cmd // nil if the host has no shell; the suite is then the process group leader
	in    io.Writer
	group int // process group ID; 0 until the group exists
}

// newGuard starts the watchdog and waits until it is ready. The grace argument is how long the
// suite may take to clean up. If lock is not nil, the watchdog keeps that file open.
func newGuard(grace time.Duration, lock *os.File) (*guard, error) {
	seconds := int(grace.Round(time.Second) / time.Second)
	cmd := exec.Command("/bin/sh", "-c", guardScript, "guard", strconv.Itoa(seconds)) //nolint:noctx // killed with its process group
	cmd.Dir, cmd.SysProcAttr = "/", &syscall.SysProcAttr{Setpgid: true}
	if lock != nil {
		cmd.ExtraFiles = []*os.File{lock}
	}
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("starting the suite's watchdog: %w", err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, fmt.Errorf("starting the suite's watchdog: %w", err)
	}
	if err := cmd.Start(); errors.Is(err, fs.ErrNotExist) {
		// There is no shell, so run without a watchdog. This happens only in a container, where the
		// suite dies anyway when kluster exits.
		return &guard{in: io.Discard}, nil
	} else if err != nil {
		return nil, fmt.Errorf("starting the suite's watchdog: %w", err)
	}
	g := &guard{cmd, in, cmd.Process.Pid}
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		g.end()
		return nil, fmt.Errorf("starting the suite's watchdog: %w", err)
	}
	return g, nil
}

// start starts cmd in the watchdog's process group.
func (g *guard) start(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: g.group}
	if err := cmd.Start(); err != nil {
		return err
	}
	g.group = cmp.Or(g.group, cmd.Process.Pid)
	_, _ = fmt.Fprintln(g.in, cmd.Process.Pid) // the watchdog is only a backup
	return nil
}

// signal sends s to the whole process group.
func (g *guard) signal(s syscall.Signal) {
	if g.group != 0 {
		_ = syscall.Kill(-g.group, s)
	}
}

// end kills the remaining processes in the group.
func (g *guard) end() {
	g.signal(syscall.SIGKILL)
	if g.cmd != nil {
		_ = g.cmd.Wait() // always fails, because it was killed
	}
}
