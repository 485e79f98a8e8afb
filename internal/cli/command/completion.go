package command

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/config"
)

// completionTime bounds a look at the engine, so that Tab never hangs.
const completionTime = 2 * time.Second

// ClusterNames completes names of clusters.
func (a *App) ClusterNames(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return a.Ask(cmd, func(ctx context.Context, clusters Clusters) ([]string, error) {
		return clusters.Names(ctx)
	})
}

// NodeNames completes names of nodes, those of --cluster if it is given.
func (a *App) NodeNames(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveDefault
	}
	name := ""
	if f := cmd.Flag("cluster"); f != nil {
		name = f.Value.String()
	}
	return a.Ask(cmd, func(ctx context.Context, clusters Clusters) ([]string, error) {
		nodes, err := clusters.Nodes(ctx, name)
		names := make([]string, 0, len(nodes))
		for _, n := range nodes {
			names = append(names, n.Name)
		}
		return names, err
	})
}

// Ask asks the engine for completions; without an engine there are none. What is
// known is offered, whatever did not answer.
func (a *App) Ask(cmd *cobra.Command, f func(context.Context, Clusters) ([]string, error)) ([]string, cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTime)
	defer cancel()
	clusters, err := a.Manager(ctx)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	names, _ := f(ctx, clusters)
	return names, cobra.ShellCompDirectiveNoFileComp
}

// AddCluster adds --cluster, the existing cluster that a verb works on.
func (a *App) AddCluster(cmd *cobra.Command, name *string) {
	cmd.Flags().StringVar(name, "cluster", "", "name of the cluster (default: the only one, else that of kubectl's current context)")
	Complete(cmd, "cluster", func(cmd *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
		return a.ClusterNames(cmd, nil, prefix)
	})
}

// options are what clusters can be made of; where that cannot be read nothing is offered.
func (a *App) options() config.Options {
	options, _ := a.Deps.Config()
	return options
}

// KubernetesVersions completes the versions in the table, and labels.
func (a *App) KubernetesVersions(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return slices.Concat(a.options().KubernetesVersions, []string{"stable", "latest", "ci/latest"}), cobra.ShellCompDirectiveNoFileComp
}

// RuntimeNames completes container runtimes.
func (a *App) RuntimeNames(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return a.options().Runtimes, cobra.ShellCompDirectiveNoFileComp
}

// OciRuntimeNames completes OCI runtimes.
func (a *App) OciRuntimeNames(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return a.options().OCIRuntimes, cobra.ShellCompDirectiveNoFileComp
}

// AddonNames completes add-ons that are not on the command line yet.
func (a *App) AddonNames(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	left := slices.DeleteFunc(slices.Clone(a.options().Addons), func(name string) bool { return slices.Contains(args, name) })
	return left, cobra.ShellCompDirectiveNoFileComp
}

// AllNodeNames is NodeNames for a flag, whatever the arguments are.
func (a *App) AllNodeNames(cmd *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return a.NodeNames(cmd, nil, prefix)
}

// MoreNodeNames completes names of nodes that are not on the command line yet.
func (a *App) MoreNodeNames(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	names, directive := a.NodeNames(cmd, nil, prefix)
	return slices.DeleteFunc(names, func(name string) bool {
		return slices.ContainsFunc(args, func(arg string) bool { return arg == name || strings.HasSuffix(name, "-"+arg) })
	}), directive
}
