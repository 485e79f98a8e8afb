package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"

	"al.essio.dev/pkg/shellescape"
	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/procgroup"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/evidence/logdump"
	"github.com/kluster-project/kluster/internal/ops/logs"
	"github.com/kluster-project/kluster/internal/ops/pool"
)

const poolRunLong = `Lease a clean cluster, run a command, and release the cluster. The command gets the cluster's
kubeconfig in KUBECONFIG, and its name in KLUSTER_CLUSTER and KIND_CLUSTER_NAME. kluster exits with
the command's status. If it fails, kluster saves the cluster's diff and logs, and prints where they
are and the likely causes. With --fail-on-crash, a crash fails a command that has succeeded; see
"kluster crashes".

Signals are forwarded to the command's process group. Processes that the command leaves behind are
terminated before the cluster is released.`

func newPoolRunCmd(a *app) *cobra.Command {
	opts := leaseOptions{defaultArtifacts: os.TempDir()}
	var failOnCrash bool
	cmd := &cobra.Command{
		Use:     "run [flags] -- COMMAND [ARG...]",
		Short:   "Run a command with a clean cluster",
		Long:    poolRunLong,
		Example: "  kluster pool run -- kubectl get nodes\n  kluster pool run --config cluster.yaml -- pytest tests/e2e",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return command.UsageError(cmd, "a command is required")
			}
			if _, err := exec.LookPath(args[0]); err != nil {
				return command.BadInput("cannot run %q: %w", args[0], errors.Unwrap(err))
			}
			l, err := lease(a, cmd, &opts, clusterlock.Creator{})
			if err != nil {
				return err
			}
			a.Reporter().Note("leased cluster %q", l.Name)
			a.Close()
			err = runLeased(cmd.Context(), a, l, args)
			if err == nil && failOnCrash {
				err = checkCrashes(cmd.Context(), a, l.Name)
			}
			if err != nil {
				l.Outcome = describeOutcome(args, err)
			}
			return releaseAfter(cmd.Context(), a, l, err)
		},
	}
	opts.addTo(cmd, a)
	cmd.Flags().BoolVar(&failOnCrash, "fail-on-crash", false, "exit with status 3 if a container crashed")
	command.Common(cmd, "fail-on-crash")
	cmd.Flags().SetInterspersed(false) // later flags belong to the command
	return cmd
}

// describeOutcome describes a failed command for its evidence.
func describeOutcome(args []string, err error) string {
	if status, exited := errors.AsType[command.ExitStatus](err); exited {
		err = fmt.Errorf("exit status %d", int(status))
	}
	return logs.FailedCommand(shellescape.QuoteCommand(args), err)
}

func runLeased(ctx context.Context, a *app, l *pool.Lease, args []string) error {
	env, err := a.Env(ctx)
	if err != nil || ctx.Err() != nil {
		return errors.Join(err, context.Cause(ctx))
	}
	cmd := exec.Command(args[0], args[1:]...) //nolint:noctx // procgroup ends it
	cmd.Stdin, cmd.Stdout, cmd.Stderr = a.Streams.In, a.Streams.Out, a.Streams.Err
	cmd.Env = env.CommandEnv(l.Name, l.Kubeconfig)

	// A command that has lost its lease must not clean up: the cluster may belong to another test.
	allowed, done := untilKilled(ctx, l.Context())
	status, err := procgroup.Run(allowed, cmd, procgroup.CleanupTime)
	done()
	switch {
	case l.Context().Err() != nil:
		return context.Cause(l.Context())
	case ctx.Err() != nil:
		return fmt.Errorf("running %s: %w", args[0], context.Cause(ctx))
	case err != nil:
		return fmt.Errorf("running %s: %w", args[0], err)
	case status != 0:
		return command.ExitStatus(status)
	}
	return nil
}

// untilKilled returns a child of parent that is canceled by the second interrupt of ctx.
func untilKilled(ctx, parent context.Context) (child context.Context, done func()) {
	child, cancel := context.WithCancel(parent)
	killed, mayExit := command.Killed(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		select {
		case <-killed:
			cancel()
		case <-child.Done():
		}
	})
	return child, func() {
		cancel()
		watching.Wait()
		mayExit()
	}
}

// releaseAfter releases a lease, and returns the result of its command, unless the lease was lost.
func releaseAfter(ctx context.Context, a *app, l *pool.Lease, result error) error {
	release := l.Release
	if result != nil {
		release = l.ReleaseFailed
	}
	if result != nil && !errors.Is(result, pool.ErrLost) {
		fmt.Fprintf(a.Streams.Err, "saving the diff and logs of cluster %q to %s\n", l.Name, l.Evidence)
		defer printEvidence(a, l.Evidence)
	}
	switch err := release(ctx); {
	case errors.Is(result, pool.ErrLost):
	case errors.Is(err, pool.ErrLost):
		return err
	case err != nil: // the lease ends with this process anyway
		fmt.Fprintf(a.Streams.Err, "could not release cluster %q: %v\n", l.Name, err)
	}
	return result
}

// causesShown is the number of likely causes that a failed run prints.
const causesShown = 3

// printEvidence prints the first likely causes, unless the evidence is still being saved.
func printEvidence(a *app, dir string) {
	dir = filepath.Join(dir, pool.LogsDir)
	summary, err := logdump.ReadSummary(dir)
	if err != nil {
		return
	}
	a.Close()
	summary.Causes = summary.Causes[:min(len(summary.Causes), causesShown)]
	if !a.Quiet {
		fmt.Fprint(a.Streams.Err, summary.CausesText(), summary.MissingText())
	}
	fmt.Fprintf(a.Streams.Err, "evidence: %s\n", filepath.Join(dir, logdump.PageFile))
}
