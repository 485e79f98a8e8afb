// Package bootstrap runs the commands that set up a control plane on the node's first boot. The
// commands are stored on the node, so they need no round trips to the host. The host only waits for
// the result.
package bootstrap

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Result is the outcome of a bootstrap, stored in nodespec.BootstrapResult.
type Result struct {
	// Error is empty if all commands succeeded.
	Error string `json:"error,omitempty"`
}

// poll is how often Wait checks for the result. A shorter interval would not speed up cluster
// creation, which has to wait for pods to start anyway.
const poll = 250 * time.Millisecond

// Run executes the bootstrap commands in order, writes their output to out, and saves the result.
// It does nothing if there are no commands, or if an earlier boot already saved a result. File
// paths are prefixed with root, which is "" on a real node.
func Run(ctx context.Context, root string, out io.Writer) error {
	commands, err := read(root)
	if err != nil || len(commands) == 0 {
		return err
	}
	result := filepath.Join("/", root, nodespec.BootstrapResult)
	if _, err := os.Stat(result); err == nil {
		return nil
	}
	err = runWatched(ctx, root, commands, out)
	if ctx.Err() != nil {
		return ctx.Err() // the node is stopping, so the outcome is unknown
	}
	var r Result
	if err != nil {
		r.Error = err.Error()
	}
	if failed := files.Write(result, encode.JSON(r), 0o644); failed != nil {
		return errors.Join(err, fmt.Errorf("recording the bootstrap result: %w", failed))
	}
	return err
}

// runWatched is like runAll, but fails early if a component is crash-looping.
func runWatched(ctx context.Context, root string, commands [][]string, out io.Writer) error {
	ctx, stop := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stop(nil)
	watching.Go(func() {
		if err := watch(ctx, root); err != nil {
			stop(err)
		}
	})
	err := runAll(ctx, commands, out)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// Pending reports whether the node has a bootstrap that has not finished yet.
func Pending(root string) bool {
	commands, err := read(root)
	if err != nil || len(commands) == 0 {
		return false
	}
	_, err = os.Stat(filepath.Join("/", root, nodespec.BootstrapResult))
	return errors.Is(err, os.ErrNotExist)
}

func read(root string) (commands [][]string, err error) {
	err = files.ReadJSON(filepath.Join("/", root, nodespec.BootstrapFile), &commands)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("reading bootstrap commands: %w", err)
	}
	return commands, nil
}

// tail is how much of a failed command's output goes into the error, in bytes.
const tail = 4 << 10

func runAll(ctx context.Context, commands [][]string, out io.Writer) error {
	for _, args := range commands {
		var output bytes.Buffer
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		cmd.Stdout = io.MultiWriter(out, &output)
		cmd.Stderr = cmd.Stdout
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, last(output.Bytes(), tail))
		}
	}
	return nil
}

func last(text []byte, limit int) []byte {
	return bytes.TrimSpace(text[max(0, len(text)-limit):])
}

// Wait blocks until a result exists under root. It returns the bootstrap's error, or ctx.Err() if
// ctx is done first.
func Wait(ctx context.Context, root string) error {
	for pace := wait.Every(poll); ; {
		var r Result
		switch err := files.ReadJSON(filepath.Join("/", root, nodespec.BootstrapResult), &r); {
		case err == nil && r.Error != "":
			return errors.New(r.Error)
		case err == nil:
			return nil
		case !errors.Is(err, os.ErrNotExist):
			return fmt.Errorf("reading the bootstrap result: %w", err)
		case !pace.For(ctx):
			return ctx.Err()
		}
	}
}
