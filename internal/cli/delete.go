package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/suggest"
	"github.com/kluster-project/kluster/internal/cleanup"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/naming"
	"github.com/kluster-project/kluster/internal/kube/kubeconfig"
)

type deleteOptions struct {
	name       string
	all        bool
	kubeconfig string
}

const deleteLong = `Delete a cluster, including its volumes, network and kubeconfig context.

NAME is required if more than one cluster exists. Deleting a cluster that does not exist is not an
error. A cluster cannot be deleted while another command changes it, except during a stop, start,
restart or pause.`

func newDeleteCmd(a *app, run func(context.Context, *app, *deleteOptions) error) *cobra.Command {
	opts := &deleteOptions{}
	cmd := &cobra.Command{
		Use:     "delete [NAME]",
		Short:   "Delete a cluster, or all clusters",
		Long:    deleteLong,
		Example: "  kluster delete\n  kluster delete two\n  kluster delete --all",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if opts.all && opts.name != "" {
				return command.UsageError(cmd, "cannot combine --all with cluster name %q", opts.name)
			}
			return run(cmd.Context(), a, opts)
		},
	}
	addClusterArg(a, cmd, &opts.name)
	cmd.Args = clusterWord(cmd.Args)
	cmd.Flags().BoolVar(&opts.all, "all", false, "delete all clusters")
	command.AddKubeconfig(cmd, &opts.kubeconfig)
	return cmd
}

func runDelete(ctx context.Context, a *app, opts *deleteOptions) error {
	env, err := a.Env(ctx)
	if err != nil {
		return err
	}
	if opts.all {
		done := a.Reporter().Start("Deleting all clusters", 0)
		names, err := cleanup.DeleteAll(ctx, env, opts.kubeconfig)
		done(err)
		return a.PrintNames(names, err)
	}
	names, err := cluster.Names(ctx, env.Provider)
	if err != nil {
		return err
	}
	// Unlike other commands, delete does not default to the cluster of the current kubeconfig
	// context, because deletion cannot be undone.
	name := opts.name
	switch {
	case name != "":
	case len(names) == 0:
		a.Reporter().Note("no clusters found")
		return nil
	case len(names) == 1:
		name = names[0]
	default:
		return failure.New("a cluster name is required because multiple clusters exist: "+strings.Join(names, ", "),
			failure.Hint("run kluster delete NAME, or kluster delete --all"), failure.Exit(failure.CodeUsage))
	}
	if opts.name == "" && !safeToDeleteUnnamed(name, kubeconfig.Current(cluster.CandidateKubeconfigs(opts.kubeconfig)), a.InHostCluster()) {
		return failure.New(fmt.Sprintf("refusing to delete cluster %q by default: it is not the cluster of the current context", name),
			failure.Hint("specify the cluster name, and add --provider kubernetes if its nodes are pods"), failure.Exit(failure.CodeUsage))
	}
	// Run the deletion even if the cluster was not found, to remove any leftover volumes or
	// kubeconfig context.
	done := func(error) {}
	if slices.Contains(names, name) {
		done = a.Reporter().Start("Deleting cluster "+name, 0)
	}
	existed, err := cleanup.Delete(ctx, env, name, opts.kubeconfig)
	done(err)
	if err != nil {
		return err
	}
	if !existed {
		a.Reporter().Note("cluster %q not found%s", name, command.DidYouMean(suggest.Nearest(name, names)))
		return nil
	}
	return a.PrintNames([]string{name}, nil)
}

// safeToDeleteUnnamed reports whether "kluster delete" without a name may delete the only cluster.
// If its nodes are pods, it could be another user's, so the current context must point to it.
// Otherwise, the current context must not point to a pod-based cluster: the user probably means
// that one, not the cluster that hosts it.
func safeToDeleteUnnamed(only, current string, pods bool) bool {
	host := naming.HostOf(current)
	if pods {
		return current == naming.Hosted(only, host)
	}
	return host == ""
}
