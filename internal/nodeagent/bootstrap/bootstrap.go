// Package bootstrap runs the commands that set up a control plane, once, on the node's first boot.
// The commands are stored on the node and run without round trips to the host, which only waits for
// the result.
package bootstrap

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
)

// Result is the outcome of a bootstrap, stored in nodespec.BootstrapResult.
type Result struct {
	// Error is empty if all commands succeeded.
	Error string `json:"error,omitempty"`
}

// poll is how often Wait checks for the result. Pods start in the meantime, so the interval does
// not slow down cluster creation.
const poll = 250 * time.Millisecond

// Run runs the commands stored under root ("" on a node) in order, sends their output to out, and
// records the result. It does nothing if there are no commands or a result already exists, as after
// a restart.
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
	return errors.Join(err, write(result, r))
}

// runWatched is like runAll, but fails early if a component is crash-looping.
func runWatched(ctx context.Context, root string, commands [][]string, out io.Writer) error {
	ctx, stop := context.WithCancelCause(ctx)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		if err := watch(ctx, root); err != nil {
			stop(err)
		}
	}()
	err := runAll(ctx, commands, out)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	stop(nil)
	<-watched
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

func read(root string) ([][]string, error) {
	text, err := os.ReadFile(filepath.Join("/", root, nodespec.BootstrapFile))
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading bootstrap commands: %w", err)
	}
	var commands [][]string
	if err := json.Unmarshal(text, &commands); err != nil {
		return nil, fmt.Errorf("parsing bootstrap commands in %s: %w", nodespec.BootstrapFile, err)
	}
	return commands, nil
}

// tail is how much of a failed command's output goes into the error, in bytes.
const tail = 4 << 10

func runAll(ctx context.Context, commands [][]string, out io.Writer) error {
	for _, args := range commands {
		var said bytes.Buffer
		cmd := exec.CommandContext(ctx, args[0], args[1:]...)
		cmd.Stdout = io.MultiWriter(out, &said)
		cmd.Stderr = cmd.Stdout
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("%s: %w\n%s", strings.Join(args, " "), err, last(said.Bytes(), tail))
		}
	}
	return nil
}

// last returns the last limit bytes of text, trimmed of white space.
func last(text []byte, limit int) []byte {
	return bytes.TrimSpace(text[max(0, len(text)-limit):])
}

func write(file string, r Result) error {
	text, err := json.Marshal(r)
	if err == nil {
		err = files.Write(file, text, 0o644)
	}
	if err != nil {
		return fmt.Errorf("recording the bootstrap result: %w", err)
	}
	return nil
}

// Wait blocks until a result exists under root. It returns the bootstrap's error, or ctx.Err() if
// ctx is done first.
func Wait(ctx context.Context, root string) error {
	for pace := wait.Every(poll); ; {
		text, err := os.ReadFile(filepath.Join("/", root, nodespec.BootstrapResult))
		if err == nil {
			var r Result
			if err := json.Unmarshal(text, &r); err != nil {
				return fmt.Errorf("reading the bootstrap result: %w", err)
			}
			if r.Error != "" {
				return errors.New(r.Error)
			}
			return nil
		}
		if !errors.Is(err, os.ErrNotExist) {
			return fmt.Errorf("reading the bootstrap result: %w", err)
		}
		if !pace.For(ctx) {
			return ctx.Err()
		}
	}
}
