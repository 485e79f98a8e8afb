package cli

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/ops/reset"
)

const checkpointLong = `Record a cluster's API objects and the data in its local volumes, so that "kluster reset" can return
to this state. The cluster keeps running. Checkpoints are stored in the nodes, and are deleted with
the cluster.

NAME is the name of the checkpoint. It defaults to "default", which is replaced each time. Every
cluster starts with the checkpoint "created".`

type checkpointOptions struct {
	reset.SaveOptions
	output command.Choice
}

// newCheckpointCmd returns a group that also runs by itself: without a verb, it saves.
func newCheckpointCmd(a *app) *cobra.Command {
	var opt checkpointOptions
	cmd := &cobra.Command{
		Use:     "checkpoint [NAME]",
		Short:   "Record a state that the cluster can be reset to",
		Long:    checkpointLong + "\n\nWithout a subcommand, this is \"kluster checkpoint save\".",
		Example: "  kluster checkpoint\n  kluster checkpoint save seeded --cluster dev\n  kluster checkpoint list\n  kluster checkpoint delete seeded",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := refuseLikelySlip(a, cmd, opt.Name); err != nil {
				return err
			}
			return saveCheckpoint(cmd.Context(), a, opt)
		},
	}
	addSaveFlags(a, cmd, &opt)
	cmd.AddCommand(newCheckpointSaveCmd(a), newCheckpointListCmd(a), newCheckpointDeleteCmd(a))
	return cmd
}

func addSaveFlags(a *app, cmd *cobra.Command, opt *checkpointOptions) {
	addCheckpointArg(a, cmd, &opt.Cluster, &opt.Name)
	cmd.Flags().BoolVar(&opt.Force, "force", false, "replace an existing checkpoint")
	command.AddListOutput(cmd, &opt.output)
}

func newCheckpointSaveCmd(a *app) *cobra.Command {
	var opt checkpointOptions
	cmd := &cobra.Command{
		Use:     "save [NAME]",
		Short:   "Save a checkpoint",
		Long:    checkpointLong,
		Example: "  kluster checkpoint save seeded",
		RunE:    func(cmd *cobra.Command, _ []string) error { return saveCheckpoint(cmd.Context(), a, opt) },
	}
	addSaveFlags(a, cmd, &opt)
	return cmd
}

func newCheckpointListCmd(a *app) *cobra.Command {
	var opt checkpointOptions
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List a cluster's checkpoints, newest first",
		RunE:  func(cmd *cobra.Command, _ []string) error { return listCheckpoints(cmd.Context(), a, opt) },
	}
	a.AddClusterArg(cmd, &opt.Cluster)
	command.AddListOutput(cmd, &opt.output)
	return cmd
}

func newCheckpointDeleteCmd(a *app) *cobra.Command {
	var opt checkpointOptions
	cmd := &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a checkpoint",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if opt.Name == "" {
				return command.UsageError(cmd, "a checkpoint name is required")
			}
			return deleteCheckpoint(cmd.Context(), a, opt)
		},
	}
	addCheckpointArg(a, cmd, &opt.Cluster, &opt.Name)
	command.AddOutput(cmd, &opt.output, command.FormatName)
	return cmd
}

// foreignVerbs are words that users try after "kluster checkpoint", although they are not subcommands.
var foreignVerbs = []string{
	"add", "clear", "del", "describe", "diff", "export", "get", "help", "inspect", "load", "new", "prune", "reset", "restore", "revert",
	"rollback", "show", "status",
}

// refuseLikelySlip refuses a checkpoint name that was probably meant as a verb or a cluster. The new
// checkpoint would become the default of "reset" and "diff", and hide every change before it.
func refuseLikelySlip(a *app, cmd *cobra.Command, name string) error {
	if name == "" {
		return nil
	}
	const ifMeant = "; to save a checkpoint with that name, run: kluster checkpoint save %[1]s"
	if slices.Contains(foreignVerbs, name) {
		return command.UsageError(cmd, "%q is not a subcommand of kluster checkpoint"+ifMeant, name)
	}
	env, err := a.Env(cmd.Context())
	if err != nil {
		return err
	}
	clusters, err := clusterstate.List(cmd.Context(), env)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(clusters, func(c cluster.Info) bool { return c.Name == name }) {
		return command.UsageError(cmd, "%q is a cluster, which --cluster selects"+ifMeant, name)
	}
	return nil
}

func saveCheckpoint(ctx context.Context, a *app, opt checkpointOptions) error {
	env, err := a.Existing(ctx, &opt.Cluster)
	if err != nil {
		return err
	}
	info, err := reset.Save(ctx, env, opt.SaveOptions)
	if err != nil {
		return err
	}
	return a.Print(opt.output.Value, info, info.Name)
}

func deleteCheckpoint(ctx context.Context, a *app, opt checkpointOptions) error {
	env, err := a.Existing(ctx, &opt.Cluster)
	if err != nil {
		return err
	}
	if err := reset.Delete(ctx, env, opt.Cluster, opt.Name); err != nil {
		return err
	}
	return a.PrintNames(opt.output.Value, []string{opt.Name}, nil)
}

func listCheckpoints(ctx context.Context, a *app, opt checkpointOptions) error {
	env, err := a.Existing(ctx, &opt.Cluster)
	if err != nil {
		return err
	}
	all, err := reset.List(ctx, env, opt.Cluster)
	if err != nil {
		return err
	}
	a.Close()
	return command.Show(a.Streams.Out, opt.output.Value, all, func(all []reset.Info) command.Table {
		return command.Table{Head: []string{"NAME", "OBJECTS", "SAVED"}, Rows: xslices.Map(all, func(i reset.Info) []string {
			if i.Damaged {
				return []string{i.Name, "-", "damaged"}
			}
			return []string{i.Name, strconv.Itoa(i.Objects), i.Created.Local().Format(time.DateTime)}
		})}
	})
}

// addCheckpointArg adds --cluster and an optional argument that names a checkpoint.
func addCheckpointArg(a *app, cmd *cobra.Command, clusterName, name *string) {
	a.AddCluster(cmd, clusterName)
	cmd.Args = cobra.MatchAll(command.AtMost(1), func(cmd *cobra.Command, args []string) error {
		*name = strings.Join(args, "")
		if len(args) == 1 && *name == "" {
			return command.UsageError(cmd, "the checkpoint name is empty")
		}
		return reset.CheckName(*name)
	})
	cmd.ValidArgsFunction = func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		return a.Ask(cmd, func(ctx context.Context, env *cluster.Env) ([]string, error) {
			only, err := cluster.Only(ctx, env, *clusterName)
			if err != nil {
				return nil, err
			}
			all, err := reset.List(ctx, env, only)
			return xslices.Map(all, func(i reset.Info) string { return i.Name }), err
		})
	}
}
