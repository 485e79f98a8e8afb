package faultcmd

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/fault"
)

type faultClearOptions struct {
	cluster string
	ids     []string
	all     bool
	output  command.Choice
}

func newFaultClearCmd(a *app) *cobra.Command {
	opts := &faultClearOptions{}
	cmd := &cobra.Command{
		Use:   "clear (ID... | --all)",
		Short: "Clear active faults",
		Example: `  # Clear all faults
  kluster fault clear --all

  # Clear one fault by ID
  kluster fault clear 4kq2v7xz`,
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.ids = args
			if opts.all == (len(args) > 0) {
				return command.UsageError(cmd, "specify either fault IDs (see kluster fault list) or --all")
			}
			return runFaultClear(cmd.Context(), a, opts)
		},
		ValidArgsFunction: func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
			return faultIDs(a, cmd, opts.cluster)
		},
	}
	a.AddCluster(cmd, &opts.cluster)
	cmd.Flags().BoolVar(&opts.all, "all", false, "clear all faults in the cluster")
	command.AddOutput(cmd, &opts.output, command.FormatName)
	return cmd
}

// faultIDs returns shell completions for fault IDs.
func faultIDs(a *app, cmd *cobra.Command, name string) ([]string, cobra.ShellCompDirective) {
	return a.Ask(cmd, func(ctx context.Context, env *cluster.Env) ([]string, error) {
		name, err := cluster.Only(ctx, env, name)
		if err != nil {
			return nil, err
		}
		all, err := fault.List(ctx, env, name)
		return faultTable(all).Names(), err
	})
}

func runFaultClear(ctx context.Context, a *app, opts *faultClearOptions) error {
	env, err := a.Existing(ctx, &opts.cluster)
	if err != nil {
		return err
	}
	cleared, err := fault.Clear(ctx, env, opts.cluster, opts.ids...)
	return errors.Join(err, a.Print(opts.output.Value, command.ListOf(cleared), faultTable(cleared).Names()...))
}
