package docker

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"
	"time"

	"github.com/docker/docker/api/types"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/pkg/stdcopy"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/provider"
)

// detachKeys is the key sequence that detaches from an exec, chosen so that nobody types it. With
// Docker's default (ctrl-p ctrl-q), ctrl-p would not reach the node's shell.
const detachKeys = "ctrl-^,ctrl-_,ctrl-^,ctrl-@"

// Exec implements provider.Provider. When ctx is done, it kills the command's process group. If
// cmd.Stdin blocks, the goroutine that reads it exits only after that read returns.
func (p *Provider) Exec(ctx context.Context, id string, cmd provider.Command) error {
	doing := fmt.Sprintf("running %q in", provider.CommandSummary(cmd.Args))
	created, err := p.api.ContainerExecCreate(ctx, id, execOptions(cmd))
	if err != nil {
		return p.nodeError(ctx, id, doing, explain(err))
	}
	out := newOutputs(cmd)
	code, err := p.runExec(ctx, created.ID, cmd, out)
	switch {
	case ctx.Err() != nil:
		p.killExec(ctx, created.ID)
		return p.nodeError(ctx, id, doing, context.Cause(ctx))
	case err == nil && code != 0:
		return &provider.ExecError{Node: p.nodeName(ctx, id), Args: cmd.Args, Code: code, Output: out.tail(cmd)}
	}
	return p.nodeError(ctx, id, doing, explain(err))
}

func execOptions(cmd provider.Command) container.ExecOptions {
	return container.ExecOptions{
		Cmd: cmd.Args, Env: cmd.Env, WorkingDir: cmd.Dir,
		AttachStdin: cmd.Stdin != nil, AttachStdout: true, AttachStderr: true,
		Tty: cmd.TTY, ConsoleSize: consoleSize(cmd), DetachKeys: detachKeys,
	}
}

// consoleSize returns {rows, columns}, or nil if cmd has no TTY or no size.
func consoleSize(cmd provider.Command) *[2]uint {
	if !cmd.TTY || cmd.Cols == 0 || cmd.Rows == 0 {
		return nil
	}
	return &[2]uint{cmd.Rows, cmd.Cols}
}

// runExec starts a Docker exec instance, copies its streams and returns its exit code.
func (p *Provider) runExec(ctx context.Context, execID string, cmd provider.Command, out *outputs) (int, error) {
	conn, err := p.api.ContainerExecAttach(ctx, execID, container.ExecAttachOptions{Tty: cmd.TTY, ConsoleSize: consoleSize(cmd)})
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	// Closing the connection unblocks the reads below.
	stop := context.AfterFunc(ctx, conn.Close)
	defer stop()

	if cmd.Stdin != nil {
		pipe := p.pipeOf(ctx, execID, cmd)
		defer pipe.Close() // unblocks a write if the command has stopped reading
		go sendStdin(conn, pipe, cmd.Stdin)
	}
	if cmd.TTY {
		resizing, endResizing := context.WithCancel(ctx)
		resized := make(chan struct{})
		go func() {
			defer close(resized)
			p.resize(resizing, execID, cmd)
		}()
		defer func() { endResizing(); <-resized }()
	}
	err = out.receive(conn.Reader, cmd.TTY)
	// Ignore the ECONNRESET that a Unix socket returns if stdin was left unread. No output is lost.
	if unread := cmd.Stdin != nil && p.endpoint.isSocket() && errors.Is(err, syscall.ECONNRESET); err != nil && !unread {
		return 0, fmt.Errorf("reading command output: %w", err)
	}
	return p.exitCode(ctx, execID)
}

// sendStdin copies stdin to pipe, or to conn if pipe is nil. It then closes the write side of conn.
func sendStdin(conn types.HijackedResponse, pipe *os.File, stdin io.Reader) {
	// Write errors are ignored, because a command need not read all of its input.
	if pipe != nil {
		// Docker also holds the pipe open, so the command sees EOF only after the CloseWrite call
		// below.
		if files, ok := stdin.(io.WriterTo); ok {
			_, _ = files.WriteTo(pipe) // may use a faster path, such as splice
		} else {
			_, _ = io.CopyBuffer(struct{ io.Writer }{pipe}, stdin, make([]byte, pipeSize))
		}
		_ = pipe.Close()
	} else {
		_, _ = io.Copy(conn.Conn, stdin)
	}
	_ = conn.CloseWrite()
}

// receive copies the command's output until EOF.
func (o *outputs) receive(r io.Reader, tty bool) error {
	if tty {
		_, err := io.Copy(o.stdout, r)
		return err
	}
	_, err := stdcopy.StdCopy(o.stdout, o.stderr, r)
	return err
}

// exitCode waits for the command to exit and returns its exit code. Docker may report the exit
// slightly after the streams close.
func (p *Provider) exitCode(ctx context.Context, execID string) (int, error) {
	state, err := p.pollExec(ctx, execID, 200*time.Millisecond, func(container.ExecInspect) bool { return false })
	return state.ExitCode, err
}

// pollExec polls an exec until it has exited or the done callback returns true. The polling
// interval doubles each time, up to maxPause.
func (p *Provider) pollExec(ctx context.Context, execID string, maxPause time.Duration, done func(container.ExecInspect) bool) (container.ExecInspect, error) {
	var state container.ExecInspect
	err := wait.Poll(ctx, wait.Doubling(2*time.Millisecond, maxPause), func(ctx context.Context) (_ bool, err error) {
		state, err = p.api.ContainerExecInspect(ctx, execID)
		return !state.Running || done(state), err
	})
	return state, err
}

// resize sets the initial terminal size and applies later changes.
func (p *Provider) resize(ctx context.Context, execID string, cmd provider.Command) {
	if cmd.Cols > 0 && cmd.Rows > 0 && (p.traits.ignoresConsoleSize || p.apiBefore("1.42")) {
		p.resizeOnce(ctx, execID, cmd.Cols, cmd.Rows)
	}
	for {
		select {
		case <-ctx.Done():
			return
		case size, ok := <-cmd.Resize:
			if !ok {
				return
			}
			p.resizeOnce(ctx, execID, size[0], size[1])
		}
	}
}

// resizeOnce applies one terminal size. It retries a few times, because the command may not have
// started yet. It ignores failure, because a wrong terminal size should not abort the command.
func (p *Provider) resizeOnce(ctx context.Context, execID string, cols, rows uint) {
	_ = wait.Backoff{Tries: 10, First: 10 * time.Millisecond, Longest: 80 * time.Millisecond}.Retry(ctx, func() error {
		return p.api.ContainerExecResize(ctx, execID, container.ResizeOptions{Width: cols, Height: rows})
	})
}

// nodeName returns a node's name for use in messages, or id if the lookup fails.
func (p *Provider) nodeName(ctx context.Context, id string) string {
	if node, err := p.node(ctx, id); err == nil {
		return node.Name
	}
	return id
}
