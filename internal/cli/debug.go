package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/component"
)

const debugLong = `Attach the Delve debugger to a running component, and listen on 127.0.0.1 for "dlv connect" and
IDEs. The component keeps running until it reaches a breakpoint.

The binary must have debug information: install one with "kluster component set --debug". kluster
builds Delve on first use, which requires Go.

A control plane component is first restarted without its probes and leader election, so that it can
stay paused. Ctrl-C detaches Delve and restores everything. So does killing kluster.

Only you and root can connect.`

const debugExample = `  # Debug the kubelet
  kluster component set kubelet=./cmd/kubelet --debug
  kluster component debug kubelet

  # In another terminal
  dlv connect 127.0.0.1:2345`

func newDebugCmd(a *app) *cobra.Command {
	var opts component.DebugOptions
	var output command.Choice
	cmd := &cobra.Command{
		Use:               "debug COMPONENT",
		Short:             "Attach the Delve debugger to a component",
		Long:              debugLong,
		Example:           debugExample,
		Args:              command.AtMost(1),
		ValidArgsFunction: cobra.FixedCompletions(component.Debuggable(), cobra.ShellCompDirectiveNoFileComp),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) == 0:
				return command.UsageError(cmd, "specify a component, such as kubelet")
			case opts.Port < 0 || opts.Port > 65535:
				return command.UsageError(cmd, "invalid --port %d: must be a number from 0 to 65535", opts.Port)
			}
			opts.Component = args[0]
			return runDebug(cmd.Context(), a, opts, output.Value)
		},
	}
	a.AddCluster(cmd, &opts.Cluster)
	f := cmd.Flags()
	f.StringVar(&opts.Node, "node", "", "node to debug (default: the first with a local build)")
	f.IntVar(&opts.Port, "port", 2345, "port on 127.0.0.1, or 0 for any free port")
	f.StringVar(&opts.Delve, "dlv", "", "Linux build of Delve to use, as a `PATH`")
	command.AddOutput(cmd, &output, command.FormatName)
	command.Complete(cmd, "node", a.Complete.AllNodeNames)
	return cmd
}

func runDebug(ctx context.Context, a *app, opts component.DebugOptions, format string) error {
	var nodes []string
	if opts.Node != "" {
		nodes = []string{opts.Node}
	}
	env, err := a.ExistingNodes(ctx, &opts.Cluster, nodes)
	if err != nil {
		return err
	}
	if len(nodes) > 0 {
		opts.Node = nodes[0]
	}
	opts.Attached = func(s component.Session) error {
		env.Reporter.Note("attached to %s on %s; run \"dlv connect %s\", and press Ctrl-C here to detach", s.Component, s.Node, s.Address)
		return a.Emit(format, s, s.Address)
	}
	return component.Debug(ctx, env, opts)
}
