package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/pool"
)

// leaseOptions holds the flags that "pool lease" and "pool run" share.
type leaseOptions struct {
	flags           clusterconfig.Flags
	file            string
	artifacts, test string
	complete        func()
	size            int
	wait, timeout   time.Duration
}

func (o *leaseOptions) addTo(cmd *cobra.Command, a *app) {
	f := cmd.Flags()
	o.complete = addClusterFlags(a, cmd, &o.flags, &o.file)
	f.IntVar(&o.size, "size", pool.DefaultSize, "maximum number of clusters in the pool")
	f.StringVar(&o.artifacts, "artifacts", "", "`DIR` for the diff and logs of a failed test (default: $"+pool.ArtifactsVariable+")")
	f.StringVar(&o.test, "test-name", "", "`NAME` of the test, for its directory in --artifacts")
	f.DurationVar(&o.timeout, "timeout", 0, "time to get a cluster, including the wait for a free one (default: no limit)")
	f.DurationVar(&o.wait, "wait", defaultTimeout, "time to wait for a create or reset, excluding the image build")
	command.Hide(cmd, "wait")
	command.Common(cmd, append(commonClusterFlags, "size", "artifacts", "timeout")...)
}

// lease takes a cluster from the pool on behalf of the holder process (by default, this process).
func lease(a *app, cmd *cobra.Command, o *leaseOptions, holder clusterlock.Creator) (*pool.Lease, error) {
	if o.size < 1 {
		return nil, command.UsageError(cmd, "invalid --size %d: must be at least 1", o.size)
	}
	if o.timeout < 0 {
		return nil, command.UsageError(cmd, "invalid --timeout %v: must not be negative", o.timeout)
	}
	if !cmd.Flags().Changed("wait") {
		o.wait = max(o.wait, o.timeout)
	}
	if err := checkPositive(cmd, "wait", o.wait); err != nil {
		return nil, err
	}
	o.complete()
	cfg, err := a.LoadConfig(o.flags, o.file)
	if err != nil {
		return nil, err
	}
	ctx := cmd.Context()
	pools, err := pools(ctx, a)
	if err != nil {
		return nil, err
	}
	if err := a.RaiseInotify(ctx); err != nil {
		return nil, err
	}
	if o.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, o.timeout, fmt.Errorf("timed out after %v", o.timeout))
		defer cancel()
	}
	l, err := pools.Lease(ctx, pool.LeaseOptions{Config: cfg, Size: o.size, Holder: holder, Wait: o.wait})
	if err != nil {
		return nil, err
	}
	fromEnv, _ := a.Deps.LookupEnv(pool.ArtifactsVariable)
	artifacts := cmp.Or(o.artifacts, fromEnv)
	if artifacts == "" {
		return l, nil
	}
	if err := l.KeepEvidence(ctx, artifacts, o.test); err != nil {
		return nil, errors.Join(err, l.Release(ctx))
	}
	return l, nil
}

func addHolder(cmd *cobra.Command, pid *int) {
	cmd.Flags().IntVar(pid, "pid", 0, "process that holds the lease (default: the calling process)")
}

// holderOf returns the process that will hold the lease: --pid, or else the parent process.
func holderOf(cmd *cobra.Command, pid int) (clusterlock.Creator, error) {
	if !cmd.Flags().Changed("pid") {
		pid = os.Getppid()
	}
	holder, err := clusterlock.Process(pid)
	if err != nil {
		return holder, command.UsageError(cmd, "process %d cannot hold a lease: %w", pid, err)
	}
	return holder, nil
}

const poolLeaseLong = `Lease a clean cluster and print the path of its kubeconfig. Your own kubeconfig is not changed. If
all clusters in the pool are leased, wait for one.

The lease ends with "kluster pool release", or when its holder exits. The holder is the calling
process. In a shell, use --pid $$, because $(...) and pipelines can run in a short-lived subshell.

With --artifacts, the cluster's diff and logs are saved if the holder exits without a release, or
releases the cluster with --failed.`

const poolLeaseExample = `  KUBECONFIG=$(kluster pool lease --config cluster.yaml --pid $$) && export KUBECONFIG
  kubectl apply -f app.yaml
  kluster pool release --pid $$`

func newPoolLeaseCmd(a *app) *cobra.Command {
	var opts leaseOptions
	var pid int
	var output command.Choice
	cmd := &cobra.Command{
		Use:     "lease",
		Short:   "Lease a clean cluster and print the path of its kubeconfig",
		Long:    poolLeaseLong,
		Example: poolLeaseExample,
		Args:    command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			holder, err := holderOf(cmd, pid)
			if err != nil {
				return err
			}
			l, err := lease(a, cmd, &opts, holder)
			if err != nil {
				return err
			}
			a.Reporter().Note("leased cluster %q to process %d", l.Name, l.PID)
			line := l.Kubeconfig
			if output.Value == command.FormatName {
				line = l.Name
			}
			if err := a.Print(output.Value, l.Info, line); err != nil {
				return errors.Join(err, l.Release(cmd.Context()))
			}
			return nil
		},
	}
	opts.addTo(cmd, a)
	addHolder(cmd, &pid)
	command.AddOutput(cmd, &output, command.FormatText, command.FormatName)
	command.Common(cmd, "pid", "output")
	return cmd
}

func newPoolRunCmd(a *app) *cobra.Command {
	var opts leaseOptions
	cmd := &cobra.Command{
		Use:   "run [flags] -- COMMAND [ARG...]",
		Short: "Run a command with a clean cluster",
		Long: `Lease a clean cluster, run a command with KUBECONFIG set to that cluster, and release the cluster.
kluster exits with the command's status. If it fails, --artifacts saves the cluster's diff and logs.`,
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
			err = runWithKubeconfig(cmd.Context(), a, l.Kubeconfig, args)
			release := l.Release
			if err != nil {
				release = l.ReleaseFailed
			}
			if err != nil && l.Evidence != "" {
				fmt.Fprintf(a.Streams.Err, "saving the diff and logs of cluster %q to %s\n", l.Name, l.Evidence)
			}
			if err := release(cmd.Context()); err != nil { // the lease ends with this process anyway
				fmt.Fprintf(a.Streams.Err, "could not release cluster %q: %v\n", l.Name, err)
			}
			return err
		},
	}
	opts.addTo(cmd, a)
	cmd.Flags().SetInterspersed(false) // later flags belong to the command
	return cmd
}

// cleanupTime is how long an interrupted command may clean up before it is killed.
const cleanupTime = 30 * time.Second

func runWithKubeconfig(ctx context.Context, a *app, kubeconfig string, args []string) error {
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+kubeconfig)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = a.Streams.In, a.Streams.Out, a.Streams.Err
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = cleanupTime
	err := cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && ctx.Err() == nil {
		return statusOf(exit)
	}
	if err != nil {
		return fmt.Errorf("running %s: %w", args[0], wait.CauseOr(ctx, err))
	}
	return nil
}
