package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/ops/logs"
	"github.com/kluster-project/kluster/internal/ops/pool"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// poolOptions holds the flags that select a pool and its clusters.
type poolOptions struct {
	flags               clusterconfig.Flags
	file, name          string
	complete            func() error
	size                int
	reuse, recreate     bool
	idle, wait, timeout time.Duration
}

func (o *poolOptions) addTo(cmd *cobra.Command, a *app, timeoutUsage string) {
	f := cmd.Flags()
	o.complete = addClusterFlags(a, cmd, &o.flags, &o.file)
	addPoolName(cmd, a, &o.name, "share the pool with all clients that use this `NAME` (default: a private pool)")
	f.IntVar(&o.size, "size", pool.DefaultSize, "maximum number of clusters in the pool; only \"pool fill\" lowers a named pool's")
	f.BoolVar(&o.reuse, "reuse", false, "accept a cluster and data from another build of the prepared images")
	addRestartPods(cmd)
	f.BoolVar(&o.recreate, "recreate", false, "create a new cluster after each lease, instead of a reset")
	f.DurationVar(&o.idle, "idle", pool.DefaultIdle, "time after which a named pool deletes unused clusters; it remembers it")
	f.DurationVar(&o.timeout, "timeout", 0, timeoutUsage+" (default: no limit)")
	f.DurationVar(&o.wait, "wait", defaultTimeout, "time to wait for a create or reset, excluding the image build")
	command.Hide(cmd, "wait")
	command.Common(cmd, append(commonClusterFlags, "pool", "size", "timeout")...)
}

func (o *poolOptions) check(cmd *cobra.Command) error {
	switch {
	case o.size < 1:
		return command.UsageError(cmd, "invalid --size %d: must be at least 1", o.size)
	case o.timeout < 0:
		return command.UsageError(cmd, "invalid --timeout %v: must not be negative", o.timeout)
	case cmd.Flags().Changed("idle") && o.name == "":
		return command.UsageError(cmd, "--idle requires --pool")
	}
	return cmp.Or(checkPoolName(cmd, o.name), checkPositive(cmd, "idle", o.idle), checkPositive(cmd, "wait", o.wait))
}

// resolve checks the flags and reads the configuration.
func (o *poolOptions) resolve(a *app, cmd *cobra.Command) (opt pool.Options, err error) {
	if !cmd.Flags().Changed("wait") {
		o.wait = max(o.wait, o.timeout)
	}
	if err := o.check(cmd); err != nil {
		return opt, err
	}
	if err := o.complete(); err != nil {
		return opt, err
	}
	opt = pool.Options{Pool: o.name, Origin: pool.OriginOf(o.file, o.flags), Wait: o.wait}
	opt.Reuse, opt.Recreate = o.reuse, o.recreate
	opt.Restart = restartPolicyOf(cmd)
	if cmd.Flags().Changed("size") {
		opt.Size = o.size
	}
	if cmd.Flags().Changed("idle") {
		opt.Idle = o.idle
	}
	opt.Config, err = a.LoadConfig(o.flags, o.file)
	return opt, err
}

// use calls do with the selected pool, and a context that ends after --timeout.
func (o *poolOptions) use(a *app, cmd *cobra.Command, do func(context.Context, *pool.Pools, pool.Options) error) error {
	opt, err := o.resolve(a, cmd)
	if err != nil {
		return err
	}
	ctx := cmd.Context()
	pools, err := pools(ctx, a)
	if err != nil {
		return err
	}
	if o.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, o.timeout, fmt.Errorf("timed out after %v", o.timeout))
		defer cancel()
	}
	return do(ctx, pools, opt)
}

// leaseOptions holds the flags that "pool lease" and "pool run" share.
type leaseOptions struct {
	poolOptions
	artifacts, test string
	// defaultArtifacts is "" if no evidence is saved by default.
	defaultArtifacts string
}

func (o *leaseOptions) addTo(cmd *cobra.Command, a *app) {
	fallback := ""
	if o.defaultArtifacts != "" {
		fallback = ", else a temporary one"
	}
	cmd.Flags().StringVar(&o.artifacts, "artifacts", "", "`DIR` for the diff and logs of a failed test (default: $"+logs.ArtifactsVariable+fallback+")")
	cmd.Flags().StringVar(&o.test, "test-name", "", "`NAME` of the test, for its directory in --artifacts")
	o.poolOptions.addTo(cmd, a, "time to get a cluster, including the wait for a free one")
	command.Common(cmd, "artifacts")
}

// lease takes a cluster from the pool on behalf of the holder process (by default, this process).
func lease(a *app, cmd *cobra.Command, o *leaseOptions, holder clusterlock.Creator) (l *pool.Lease, err error) {
	err = o.use(a, cmd, func(ctx context.Context, pools *pool.Pools, opt pool.Options) (err error) {
		l, err = pools.Lease(ctx, opt, holder)
		return err
	})
	if err != nil {
		return nil, err
	}
	fromEnv, _ := a.Deps.LookupEnv(logs.ArtifactsVariable)
	artifacts := cmp.Or(o.artifacts, fromEnv, o.defaultArtifacts)
	if artifacts == "" {
		return l, nil
	}
	if err := l.KeepEvidence(artifacts, o.test); err != nil {
		return nil, errors.Join(err, l.Release(cmd.Context()))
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
			defer l.Detach()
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

const poolFillLong = `Create and reset clusters until the pool is full and its idle clusters are clean, so that no lease
has to wait. Print the names of those clusters.`

func newPoolFillCmd(a *app) *cobra.Command {
	var opts poolOptions
	var output command.Choice
	cmd := &cobra.Command{
		Use:     "fill",
		Short:   "Create a pool's clusters ahead of time",
		Long:    poolFillLong,
		Example: "  kluster pool fill --pool ci --config cluster.yaml --size 4 --idle 72h",
		Args:    command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return opts.use(a, cmd, func(ctx context.Context, pools *pool.Pools, opt pool.Options) error {
				names, err := pools.Fill(ctx, opt)
				return a.PrintNames(output.Value, names, err)
			})
		},
	}
	opts.addTo(cmd, a, "time to fill the pool")
	command.AddOutput(cmd, &output, command.FormatName)
	command.Common(cmd, "idle", "output")
	return cmd
}
