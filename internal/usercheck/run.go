package usercheck

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/procgroup"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiaccess"
	"github.com/kluster-project/kluster/internal/logs/collect"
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

	output := &collect.End{Most: maxOutput}
	printer := &linePrinter{to: env.Reporter}
	cmd := shellCommand(command)
	cmd.Env = env.CommandEnv(clusterName, kubeconfig)
	cmd.Stdout = io.MultiWriter(output, printer)
	cmd.Stderr = cmd.Stdout

	done := env.Reporter.Start(title, 0)
	allowed, cancel := withCleanupTime(ctx)
	defer cancel()
	exitStatus, err := procgroup.Run(allowed, cmd, procgroup.CleanupTime)
	printer.flush()
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		done(err)
		return 0, nil, fmt.Errorf("running the check: %w", err)
	}

	done(exitError(exitStatus))
	return exitStatus, output.Bytes(), nil
}

func writeKubeconfig(ctx context.Context, env *cluster.Env, clusterName, file string) error {
	conf, err := apiaccess.Kubeconfig(ctx, env, clusterName, false)
	if err != nil {
		return err
	}
	return os.WriteFile(file, conf, 0o600)
}

// exitError returns nil for status 0.
func exitError(exitStatus int) error {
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
		p.to.Note("  | %s", bytes.TrimRight(p.pending, "\r\n"))
	}
	p.pending = p.pending[:0]
}
