package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"
	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/suggest"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
	"github.com/kluster-project/kluster/internal/ops/pool"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
	"github.com/kluster-project/kluster/internal/spec/naming"
)

type deleteOptions struct {
	name       string
	more       []string // the names after the first
	output     command.Choice
	all, force bool
	kubeconfig string
}

const deleteLong = `Delete a cluster, including its volumes, network and kubeconfig context.

CLUSTER is required if more than one cluster exists. Deleting a cluster that does not exist is not
an error. A cluster cannot be deleted while another command changes it, except during a stop, start,
restart or pause. A cluster that is leased from a pool needs --force.`

func newDeleteCmd(a *app, run func(context.Context, *app, *deleteOptions) error) *cobra.Command {
	opts := &deleteOptions{}
	cmd := &cobra.Command{
		Use:     "delete [CLUSTER...]",
		Short:   "Delete clusters",
		Long:    deleteLong,
		Example: "  kluster delete\n  kluster delete two\n  kluster delete --all",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if opts.all && opts.name != "" {
				return command.UsageError(cmd, "cannot combine --all with cluster name %q", opts.name)
			}
			return run(cmd.Context(), a, opts)
		},
	}
	a.AddClusterArg(cmd, &opts.name)
	cmd.Flag("cluster").Usage = "cluster name (default: the only cluster)"
	first := cmd.Args
	cmd.Args = clusterWord(func(cmd *cobra.Command, args []string) error {
		if slices.Contains(args, "") {
			return command.EmptyClusterName(cmd)
		}
		if len(args) > 1 {
			opts.more = args[1:]
			args = args[:1]
		}
		return first(cmd, args)
	})
	command.AddOutput(cmd, &opts.output, command.FormatName)
	cmd.Flags().BoolVar(&opts.all, "all", false, "delete all clusters")
	cmd.Flags().BoolVar(&opts.force, "force", false, "also delete a cluster that is leased from a pool")
	command.AddKubeconfig(cmd, &opts.kubeconfig)
	return cmd
}

func runDelete(ctx context.Context, a *app, opts *deleteOptions) error {
	env, err := a.Env(ctx)
	if err != nil {
		return err
	}
	paths := cluster.CandidateKubeconfigs(opts.kubeconfig)
	hadContext := kubeconfig.Current(paths) != ""
	deleted, err := deleteClusters(ctx, a, env, opts)
	if hadContext && kubeconfig.Current(paths) == "" {
		a.Reporter().Note("no kubeconfig context is current now; to choose one, run: kubectl config use-context NAME")
	}
	for _, name := range kubeconfig.Dangling(paths, xslices.FlatMap(deleted, env.ContextsOf)) {
		a.Reporter().Note("context %q refers to a deleted cluster; to remove it, run: kubectl config delete-context %s", name, shellescape.Quote(name))
	}
	return a.PrintNames(opts.output.Value, deleted, err)
}

// deleteClusters returns the names of the clusters that it deleted.
func deleteClusters(ctx context.Context, a *app, env *cluster.Env, opts *deleteOptions) ([]string, error) {
	if opts.all {
		done := a.Reporter().Start("Deleting all clusters", 0)
		names, err := cleanup.DeleteAll(ctx, env, func(name string) (bool, error) {
			return pool.DeleteCluster(ctx, env, name, opts.kubeconfig, opts.force)
		})
		done(err)
		return names, err
	}
	names, err := cluster.Names(ctx, env)
	if err != nil {
		return nil, err
	}
	// Unlike other commands, delete does not default to the cluster of the current kubeconfig
	// context, because deletion cannot be undone.
	name := opts.name
	switch {
	case name != "":
	case len(names) == 0:
		a.Reporter().Note("no clusters found")
		return nil, nil
	case len(names) == 1:
		name = names[0]
	default:
		return nil, failure.New("a cluster name is required because multiple clusters exist: "+strings.Join(names, ", "),
			failure.Hint("run kluster delete NAME, or kluster delete --all"), failure.Exit(failure.CodeUsage))
	}
	if opts.name == "" && !safeToDeleteUnnamed(name, kubeconfig.Current(cluster.CandidateKubeconfigs(opts.kubeconfig)), a.InHostCluster()) {
		return nil, failure.New(fmt.Sprintf("refusing to delete cluster %q by default: it is not the cluster of the current context", name),
			failure.Hint("specify the cluster name, and add --provider kubernetes if its nodes are pods"), failure.Exit(failure.CodeUsage))
	}
	var deleted []string
	for _, name := range append([]string{name}, opts.more...) {
		existed, err := deleteOne(ctx, env, name, names, opts)
		if err != nil {
			return deleted, err
		}
		if existed {
			deleted = append(deleted, name)
		}
	}
	return deleted, nil
}

// deleteOne deletes a cluster even if it is not among the known ones, to remove any leftover volumes
// or kubeconfig context.
func deleteOne(ctx context.Context, env *cluster.Env, name string, known []string, opts *deleteOptions) (existed bool, err error) {
	done := func(error) {}
	if slices.Contains(known, name) {
		done = env.Reporter.Start("Deleting cluster "+name, 0)
	}
	existed, err = pool.DeleteCluster(ctx, env, name, opts.kubeconfig, opts.force)
	done(err)
	switch {
	case err != nil || existed:
	case isConfigFile(name):
		env.Reporter.Note("cluster %q not found; the argument is a cluster's name, not its configuration file", name)
	default:
		env.Reporter.Note("cluster %q not found%s", name, command.DidYouMean(suggest.Nearest(name, known)))
	}
	return existed, err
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
