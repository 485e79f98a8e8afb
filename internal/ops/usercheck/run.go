package usercheck

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/kluster-project/kluster/internal/base/collect"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/procgroup"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
)

const (
	// maxOutput is how much of the end of the check's output is kept for the evidence, in bytes.
	maxOutput = 2 << 20
	// maxLine is the length in bytes at which an unfinished line is printed anyway.
	maxLine = 64 << 10
)

// run runs the check as a step with the given title, and returns its exit status and output.
func run(ctx context.Context, env *cluster.Env, clusterName, command, title string) (int, []byte, error) {
	dir, err := os.MkdirTemp("", "kluster-kubeconfig-") // kubectl creates a lock file next to the kubeconfig
	if err != nil {
		return 0, nil, fmt.Errorf("writing the kubeconfig for the check: %w", err)
	}
	defer os.RemoveAll(dir)

	kubeconfig := filepath.Join(dir, "config")
	if err := writeKubeconfig(ctx, env, clusterName, kubeconfig); err != nil {
		return 0, nil, fmt.Errorf("writing the kubeconfig for the check: %w", err)
	}

	check := Command{Line: command, Env: env.CommandEnv(clusterName, kubeconfig), Title: title}
	exitStatus, output, err := check.Run(ctx, env.Reporter)
	if err != nil {
		return 0, nil, fmt.Errorf("running the check: %w", err)
	}
	return exitStatus, output, nil
}

// Command is a user's test.
type Command struct {
	// Line is a shell command line. It runs in the current directory.
	Line string
	Env  []string
	// Title names the progress step.
	Title string
	// Label, if set, precedes each line of output, to tell concurrent commands apart.
	Label string
}

// Run runs the command and prints its output as notes. It returns the exit status and the end of the
// output, the latter also if ctx ends the command. A failed test is not an error.
func (c Command) Run(ctx context.Context, reporter status.Reporter) (int, []byte, error) {
	output := &collect.End{Most: maxOutput}
	printer := &linePrinter{to: reporter, label: c.Label}
	cmd := shellCommand(c.Line)
	cmd.Env = c.Env
	cmd.Stdout = io.MultiWriter(output, printer)
	cmd.Stderr = cmd.Stdout

	done := reporter.Start(c.Title, 0)
	allowed, cancel := withCleanupTime(ctx)
	defer cancel()
	exitStatus, err := procgroup.Run(allowed, cmd, procgroup.CleanupTime)
	printer.flush()
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}

	done(cmp.Or(err, ExitError(exitStatus)))
	return exitStatus, output.Bytes(), err
}

// plainWord matches a word to which no shell gives a special meaning.
var plainWord = regexp.MustCompile(`^[\w./][\w./+-]*$`)

// CheckRunnable returns a usage error if a command line starts with a missing executable. It leaves
// everything else, such as quotes and variables, to the shell.
func CheckRunnable(ctx context.Context, line string) error {
	words := strings.Fields(line)
	if len(words) == 0 || !plainWord.MatchString(words[0]) {
		return nil
	}

	_, err := exec.LookPath(words[0])
	if err == nil || !strings.Contains(words[0], "/") && isShellCommand(ctx, words[0]) {
		return nil
	}
	return failure.With(fmt.Errorf("cannot run %q: %w", words[0], errors.Unwrap(err)),
		failure.Exit(failure.CodeUsage),
		failure.Hint("pass a shell command line that runs in the current directory, such as ./test.sh"))
}

func writeKubeconfig(ctx context.Context, env *cluster.Env, clusterName, file string) error {
	conf, err := cluster.Kubeconfig(ctx, env, clusterName, false)
	if err != nil {
		return err
	}
	return os.WriteFile(file, conf, 0o600)
}

// ExitError describes an exit status. It returns nil for status 0.
func ExitError(exitStatus int) error {
	if exitStatus == 0 {
		return nil
	}
	return fmt.Errorf("exit status %d", exitStatus)
}

// withCleanupTime returns a context that ends with ctx. After an interrupt it ends later, because
// the check has received the same signal and may be deleting what it created.
func withCleanupTime(ctx context.Context) (context.Context, context.CancelFunc) {
	if ctx.Err() != nil {
		return context.WithCancel(ctx)
	}

	allowed, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		if errors.Is(context.Cause(ctx), failure.ErrInterrupted) {
			wait.For(allowed, procgroup.CleanupTime)
		}
		cancel()
	})
	return allowed, func() {
		stop()
		cancel()
	}
}

// linePrinter prints whole lines as notes, so that they do not mix with the progress display.
type linePrinter struct {
	to      status.Reporter
	label   string
	pending []byte
}

func (p *linePrinter) Write(data []byte) (int, error) {
	for part := range bytes.Lines(data) {
		p.pending = append(p.pending, part...)
		if bytes.HasSuffix(part, []byte("\n")) || len(p.pending) >= maxLine {
			p.flush()
		}
	}
	return len(data), nil
}

func (p *linePrinter) flush() {
	if len(p.pending) > 0 {
		p.to.Note("%s | %s", cmp.Or(p.label, " "), bytes.TrimRight(p.pending, "\r\n"))
	}
	p.pending = p.pending[:0]
}
