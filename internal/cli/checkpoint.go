package cli

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/checkpoint"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
)

const checkpointLong = `Record a cluster's API objects and the data in its local volumes, so that "kluster reset" can return
to this state. The cluster keeps running. Checkpoints are stored in the nodes, and are deleted with
the cluster.

NAME is the name of the checkpoint. It defaults to "default", which is replaced each time. Every
cluster starts with the checkpoint "created".`

func newCheckpointCmd(a *app) *cobra.Command {
	var opt checkpoint.SaveOptions
	var list, remove bool
	var output command.Choice
	cmd := &cobra.Command{
		Use:     "checkpoint [NAME]",
		Short:   "Record a state that the cluster can be reset to",
		Long:    checkpointLong,
		Example: "  kluster checkpoint\n  kluster checkpoint seeded --cluster dev\n  kluster checkpoint --list\n  kluster checkpoint --delete seeded",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if list && opt.Name != "" || remove && opt.Name == "" {
				return command.UsageError(cmd, "--list takes no checkpoint name, and --delete requires one")
			}
			ctx := cmd.Context()
			env, err := a.Existing(ctx, &opt.Cluster)
			switch {
			case err != nil:
				return err
			case list:
				return a.listCheckpoints(ctx, env, opt.Cluster, output.Value)
			case remove:
				if err := checkpoint.Delete(ctx, env, opt.Cluster, opt.Name); err != nil {
					return err
				}
				return a.PrintNames([]string{opt.Name}, nil)
			}
			info, err := checkpoint.Save(ctx, env, opt)
			if err != nil {
				return err
			}
			return a.Print(output.Value, info, info.Name)
		},
	}
	a.addCheckpointArg(cmd, &opt.Cluster, &opt.Name)
	cmd.Flags().BoolVar(&opt.Force, "force", false, "replace an existing checkpoint")
	cmd.Flags().BoolVar(&list, "list", false, "list the checkpoints, newest first")
	cmd.Flags().BoolVar(&remove, "delete", false, "delete the checkpoint")
	command.AddOutput(cmd, &output)
	return cmd
}

func (a *app) listCheckpoints(ctx context.Context, env *cluster.Env, name, format string) error {
	all, err := checkpoint.List(ctx, env, name)
	if err != nil {
		return err
	}
	a.Close()
	return command.Show(a.Streams.Out, format, all, func(all []checkpoint.Info) command.Table {
		return command.Table{Head: []string{"NAME", "OBJECTS", "SAVED"}, Rows: xslices.Map(all, func(i checkpoint.Info) []string {
			if i.Damaged {
				return []string{i.Name, "-", "damaged"}
			}
			return []string{i.Name, strconv.Itoa(i.Objects), i.Created.Local().Format(time.DateTime)}
		})}
	})
}

// addCheckpointArg adds --cluster and an optional argument that names a checkpoint.
func (a *app) addCheckpointArg(cmd *cobra.Command, clusterName, name *string) {
	a.AddCluster(cmd, clusterName)
	cmd.Args = cobra.MatchAll(command.AtMost(1), func(cmd *cobra.Command, args []string) error {
		if *name = strings.Join(args, ""); len(args) == 1 && *name == "" {
			return command.UsageError(cmd, "the checkpoint name is empty")
		}
		return checkpoint.CheckName(*name)
	})
	cmd.ValidArgsFunction = func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		return a.Ask(cmd, func(ctx context.Context, env *cluster.Env) ([]string, error) {
			only, err := env.Only(ctx, *clusterName)
			if err != nil {
				return nil, err
			}
			all, err := checkpoint.List(ctx, env, only)
			return xslices.Map(all, func(i checkpoint.Info) string { return i.Name }), err
		})
	}
}

const diffLong = `List the objects that were added, changed or deleted since a checkpoint. NAME is the name of the
checkpoint, and defaults to the newest one.

Events, Leases, status fields and other controller noise are left out. Changed fields are named,
but their values are not shown.`

func newDiffCmd(a *app) *cobra.Command {
	var clusterName, name string
	var exitCode bool
	var output command.Choice
	cmd := &cobra.Command{
		Use:     "diff [NAME]",
		Short:   "Show what changed since a checkpoint",
		Long:    diffLong,
		Example: "  kluster diff\n\n  # Fail if the tests leaked objects\n  go test ./... && kluster diff --exit-code",
		RunE: func(cmd *cobra.Command, _ []string) error {
			env, err := a.Existing(cmd.Context(), &clusterName)
			if err != nil {
				return err
			}
			changes, err := checkpoint.Diff(cmd.Context(), env, clusterName, name)
			if err != nil {
				return err
			}
			if err := a.Print(output.Value, changes, xslices.Map(changes, checkpoint.Change.String)...); err != nil || !exitCode || len(changes) == 0 {
				return err
			}
			return command.ExitStatus(failure.CodeTests)
		},
	}
	a.addCheckpointArg(cmd, &clusterName, &name)
	cmd.Flags().BoolVar(&exitCode, "exit-code", false, "exit with status 3 if anything changed")
	command.AddChoice(cmd, &output, "output", "o", "output format", command.FormatText, command.FormatJSON)
	return cmd
}
