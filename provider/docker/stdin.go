package docker

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/kluster-project/kluster/provider"
)

const (
	// pipeSize is the requested pipe capacity and the size of each write. It is Linux's default
	// limit for unprivileged users (/proc/sys/fs/pipe-max-size).
	pipeSize = 1 << 20
	// pipeTimeout is the timeout for finding a command's stdin pipe.
	pipeTimeout = 2 * time.Second
)

// pipeOf opens a running command's stdin pipe through /proc. Writing to the pipe is about three
// times as fast as going through Docker, which copies the data seven times. pipeOf returns nil if
// cmd.Bulk is false, or if this user cannot access the process on this machine.
func (p *Provider) pipeOf(ctx context.Context, execID string, cmd provider.Command) *os.File {
	if !cmd.Bulk || cmd.TTY || !p.endpoint.isSocket() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, pipeTimeout)
	defer cancel()
	state, err := p.startedExec(ctx, execID)
	if err != nil || !state.Running {
		return nil
	}
	// Check that the PID refers to a local process in this container.
	if _, err := innerPID(state.Pid, state.ContainerID); err != nil {
		return nil
	}
	pipe, err := openPipe(filepath.Join(procDir, strconv.Itoa(state.Pid), "fd", "0"))
	if err != nil {
		return nil
	}
	return pipe
}

// openPipe opens a pipe for writing. The pipe must already have a reader. O_NONBLOCK allows Close
// to interrupt a pending write.
func openPipe(path string) (*os.File, error) {
	pipe, err := os.OpenFile(path, os.O_WRONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	if info, err := pipe.Stat(); err != nil || info.Mode().Type() != fs.ModeNamedPipe {
		pipe.Close()
		return nil, errors.Join(errors.New("not a pipe: "+path), err)
	}
	growPipe(pipe)
	return pipe, nil
}
