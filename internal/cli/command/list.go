package command

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cluster"
)

// NewListCmd turns cmd into a command that prints the results of list(). If list() fails, the
// command prints any partial results, but never a misleading empty table.
func NewListCmd[T any](a *App, cmd *cobra.Command, list func(context.Context, *cluster.Env) ([]T, error), table func([]T) Table) *cobra.Command {
	var output Choice
	if cmd.Args == nil {
		cmd.Args = NoArgs
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		env, err := a.Env(cmd.Context())
		if err != nil {
			return err
		}
		items, err := list(cmd.Context(), env)
		if err != nil && len(items) == 0 {
			return err
		}
		a.Close()
		return errors.Join(err, Show(a.Streams.Out, output.Value, ListOf(items), table))
	}
	AddListOutput(cmd, &output)
	return cmd
}

// NewClusterListCmd is like NewListCmd, but lists the items of one cluster.
func NewClusterListCmd[T any](a *App, cmd *cobra.Command, list func(context.Context, *cluster.Env, string) ([]T, error), table func([]T) Table) *cobra.Command {
	var name string
	a.AddClusterArg(cmd, &name)
	return NewListCmd(a, cmd, func(ctx context.Context, _ *cluster.Env) ([]T, error) {
		env, err := a.Existing(ctx, &name)
		if err != nil {
			return nil, err
		}
		return list(ctx, env, name)
	}, table)
}
