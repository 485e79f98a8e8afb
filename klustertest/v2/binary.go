package klustertest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"time"
)

// cleanupTime is how long an interrupted kluster command may clean up before it is killed.
const cleanupTime = time.Minute

// Binary runs kluster commands.
type Binary struct {
	Path string
	// Log, if not nil, receives kluster's progress output.
	Log io.Writer
}

// Run runs kluster and returns its standard output, even if it fails with a [*CommandError]. When ctx
// is done, kluster is interrupted, and cleans up before Run returns.
func (b Binary) Run(ctx context.Context, args ...string) ([]byte, error) {
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, b.Path, args...)
	cmd.Stderr = &stderr
	if b.Log != nil {
		cmd.Stderr = io.MultiWriter(&stderr, b.Log)
	}
	cmd.Cancel = func() error { return interrupt(cmd.Process) }
	cmd.WaitDelay = cleanupTime

	out, err := cmd.Output()
	var exit *exec.ExitError
	switch {
	case err == nil:
		return out, nil
	case ctx.Err() != nil:
		return out, fmt.Errorf("kluster %s: %w", strings.Join(args, " "), context.Cause(ctx))
	case errors.As(err, &exit):
		return out, &CommandError{Args: args, ExitCode: exit.ExitCode(), Stderr: stderr.String()}
	case errors.Is(err, exec.ErrNotFound), errors.Is(err, os.ErrNotExist):
		return nil, fmt.Errorf("%w at %s; %s", ErrNotInstalled, b.Path, howToInstall)
	}
	return nil, fmt.Errorf("running kluster: %w", err)
}

func interrupt(p *os.Process) error {
	if err := p.Signal(os.Interrupt); err != nil { // Windows cannot send it
		return p.Kill()
	}
	return nil
}

// runJSON runs kluster with "-o json" and decodes its output.
func runJSON[T any](ctx context.Context, b Binary, args ...string) (T, error) {
	var result T
	out, err := b.Run(ctx, append(args, "--output=json")...)
	if err != nil {
		return result, err
	}
	if err := json.Unmarshal(out, &result); err != nil {
		return result, fmt.Errorf("reading the output of kluster %s: %w", strings.Join(args, " "), err)
	}
	return result, nil
}

// neededVersion is the lowest "klustertest" in the output of "kluster version" that this package
// works with.
const neededVersion = 4

// recentEnough holds the paths that checkVersion has accepted.
var recentEnough sync.Map

func (b Binary) checkVersion(ctx context.Context) error {
	if _, known := recentEnough.Load(b.Path); known {
		return nil
	}
	type version struct {
		Version     string
		Klustertest int
	}
	found, err := runJSON[version](ctx, b, "version")
	if err != nil {
		return err
	}
	if found.Klustertest < neededVersion {
		return fmt.Errorf("%w: %s is %s; %s", ErrTooOld, b.Path, found.Version, howToInstall)
	}
	recentEnough.Store(b.Path, true)
	return nil
}

// lineWriter passes each complete line to a function such as t.Logf.
type lineWriter struct {
	logf    func(format string, args ...any)
	pending []byte
}

func (w *lineWriter) Write(p []byte) (int, error) {
	w.pending = append(w.pending, p...)
	for {
		line, rest, complete := bytes.Cut(w.pending, []byte("\n"))
		if !complete {
			return len(p), nil
		}
		w.logf("%s", line)
		w.pending = rest
	}
}
