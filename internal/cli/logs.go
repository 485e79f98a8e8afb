package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/logs"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

type logsOptions struct {
	cluster, node string
	units         []string
	follow        bool
	since         time.Duration
	tail          int
}

const logsLong = `Print the logs of a node's kubelet and container runtime, or of the systemd units in --unit. For the
load balancer, print its container logs.

NODE is a node name, with or without the cluster name prefix. To collect the logs of all nodes and
pods, use "kluster export logs".`

func newLogsCmd(a *app) *cobra.Command {
	opts := &logsOptions{}
	cmd := &cobra.Command{
		Use:     "logs NODE",
		Short:   "Print the logs of a node",
		Long:    logsLong,
		Example: "  kluster logs control-plane-1\n  kluster logs worker-1 -f --tail 20 --unit kubelet\n  kluster logs lb --since 10m",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return command.UsageError(cmd, "logs requires exactly one node: kluster logs NODE")
			}
			if opts.since < 0 {
				return command.UsageError(cmd, "invalid --since %v: must not be negative", opts.since)
			}
			if opts.tail < -1 {
				return command.UsageError(cmd, "invalid --tail %d: must be a number of lines, or -1 for all", opts.tail)
			}
			opts.node = args[0]
			return runLogs(cmd.Context(), a, opts)
		},
		ValidArgsFunction: func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
			if len(args) > 0 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return a.Complete.NodeNames(cmd, args, prefix)
		},
	}
	a.AddCluster(cmd, &opts.cluster)
	cmd.Flags().BoolVarP(&opts.follow, "follow", "f", false, "stream new log lines")
	cmd.Flags().StringArrayVar(&opts.units, "unit", nil, "systemd `UNIT` (repeatable; default: kubelet and container runtime)")
	cmd.Flags().IntVar(&opts.tail, "tail", -1, "print only the last `N` lines, or all lines with -1")
	command.Complete(cmd, "unit", a.unitNames)
	addSince(cmd, &opts.since)
	return cmd
}

func addSince(cmd *cobra.Command, since *time.Duration) {
	cmd.Flags().DurationVar(since, "since", 0, "only logs newer than `DURATION`, such as 10m or 2h")
}

// ago returns the current time minus d, or the zero time if d is 0.
func ago(d time.Duration) time.Time {
	if d == 0 {
		return time.Time{}
	}
	return time.Now().Add(-d)
}

func runLogs(ctx context.Context, a *app, opts *logsOptions) error {
	env, node, err := a.Node(ctx, opts.cluster, opts.node)
	if err != nil {
		return err
	}
	if opts.follow {
		// Ctrl-C is the normal way to stop following, so suppress the interrupt message.
		defer a.RedirectMessages(func(string) {})()
	}
	show := logs.LogOptions{Units: opts.units, Since: ago(opts.since), Follow: opts.follow}
	if opts.tail >= 0 {
		show.Tail = &opts.tail
	}
	err = logs.Show(ctx, env, node.Cluster, node.Name, show, a.Streams.Out, a.Streams.Err)
	if opts.follow && errors.Is(context.Cause(ctx), failure.ErrInterrupted) {
		return command.ExitStatus(failure.CodeInterrupted)
	}
	return err
}

// unitNames provides shell completion for the systemd units of the node in args. If no node is
// given, it offers the units of all container runtimes.
func (a *app) unitNames(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) == 0 {
		return cri.LogUnits(cri.All()...), cobra.ShellCompDirectiveNoFileComp
	}
	return a.Ask(cmd, func(ctx context.Context, _ *cluster.Env) ([]string, error) {
		_, node, err := a.Node(ctx, cmd.Flag("cluster").Value.String(), args[0])
		if err != nil || node.Runtime == "" {
			return nil, err
		}
		runtime, err := cri.Get(node.Runtime)
		if err != nil {
			return nil, err
		}
		return cri.LogUnits(runtime), nil
	})
}
