package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/kubeconfig"
	"github.com/kluster-project/kluster/internal/naming"
	"github.com/kluster-project/kluster/internal/suggest"
)

// deleteOptions are the flags and argument of "delete".
type deleteOptions struct {
	name       string
	all        bool
	kubeconfig string
}

const deleteLong = `Deletes a cluster with its volumes, network and kubeconfig context. With several
clusters, NAME is required. Deleting a cluster that does not exist is no error.
A cluster whose nodes are being changed by another command is not deleted.`

func newDeleteCmd(a *app, run func(context.Context, *app, *deleteOptions) error) *cobra.Command {
	opts := &deleteOptions{}
	cmd := &cobra.Command{
		Use:     "delete [NAME]",
		Aliases: []string{"rm"},
		Short:   "Delete a cluster, or all clusters",
		Long:    deleteLong,
		Example: "  kluster delete\n  kluster delete two\n  kluster delete --all",
		Args:    clusterWord(command.AtMost(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := opts.take(cmd, dropClusterWord(args)); err != nil {
				return err
			}
			return run(cmd.Context(), a, opts)
		},
		ValidArgsFunction: a.ClusterNames,
	}
	cmd.Flags().BoolVar(&opts.all, "all", false, "delete every cluster of the engine")
	cmd.Flags().StringVar(&opts.kubeconfig, "kubeconfig", "", "`FILE` to remove the context from (default: $KUBECONFIG or ~/.kube/config)")
	for _, name := range []string{"cluster", "name"} {
		cmd.Flags().StringVar(&opts.name, name, "", "the same as NAME")
		command.Complete(cmd, name, a.ClusterNames)
	}
	command.Hide(cmd, "name")
	return cmd
}

// take puts the argument into the options.
func (o *deleteOptions) take(cmd *cobra.Command, args []string) error {
	if len(args) == 1 {
		if o.name != "" && o.name != args[0] {
			return command.UsageError(cmd, "two names were given: %q and %q", o.name, args[0])
		}
		o.name = args[0]
	}
	if o.all && o.name != "" {
		return command.UsageError(cmd, "--all deletes every cluster: leave out %q", o.name)
	}
	return nil
}

func runDelete(ctx context.Context, a *app, opts *deleteOptions) error {
	clusters, err := a.Manager(ctx)
	if err != nil {
		return err
	}
	if opts.all {
		done := a.Reporter().Start("deleting every cluster", 0)
		names, err := clusters.DeleteAll(ctx, opts.kubeconfig)
		done(err)
		return a.PrintNames(names, err)
	}
	names, err := clusters.Names(ctx)
	if err != nil {
		return err
	}
	name, err := nameToDelete(opts.name, names)
	if err != nil {
		return err
	}
	if name == "" {
		a.Reporter().Note("there is no cluster")
		return nil
	}
	if opts.name == "" && !isMeant(name, kubeconfig.Current(cluster.UsualKubeconfigs(opts.kubeconfig)), a.InHostCluster()) {
		return failure.New(fmt.Sprintf("the only cluster of this provider is %q, which is not that of the current context", name),
			failure.Hint("name the one to delete; a cluster of pods needs --provider kubernetes"), failure.Exit(failure.CodeUsage))
	}
	// Of one that is not listed there may still be volumes, or a context.
	done := func(error) {}
	if slices.Contains(names, name) {
		done = a.Reporter().Start("deleting "+name, 0)
	}
	existed, err := clusters.Delete(ctx, name, opts.kubeconfig)
	done(err)
	if err != nil {
		return err
	}
	if !existed {
		a.Reporter().Note("there is no cluster %q%s", name, command.DidYouMean(suggest.Nearest(name, names)))
		return nil
	}
	return a.PrintNames([]string{name}, nil)
}

// nameToDelete is name, else that of the only cluster, or "" when there is none. The
// current context does not count: what is deleted is gone.
func nameToDelete(name string, names []string) (string, error) {
	switch {
	case name != "":
		return name, nil
	case len(names) == 0:
		return "", nil
	case len(names) == 1:
		return names[0], nil
	}
	return "", failure.New("which cluster? there are "+strings.Join(names, ", "),
		failure.Hint("kluster delete NAME deletes one, kluster delete --all every one"), failure.Exit(failure.CodeUsage))
}

// isMeant reports whether the only cluster can go without being named. That of a host cluster may be a
// colleague's, and that of the engine the host of the one that the user works with.
func isMeant(only, current string, pods bool) bool {
	host := naming.HostOf(current)
	if pods {
		return current == naming.Hosted(only, host)
	}
	return host == ""
}
