package command

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/clusterconfig"
)

// completionTimeout limits provider queries, so that tab completion never hangs.
const completionTimeout = 2 * time.Second

// ClusterNames completes cluster names.
func (a *App) ClusterNames(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return a.Ask(cmd, func(ctx context.Context, env *cluster.Env) ([]string, error) {
		return cluster.Names(ctx, env.Provider)
	})
}

// NodeNames completes node names. If --cluster is set, it offers only that cluster's nodes.
func (a *App) NodeNames(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveDefault
	}
	name := ""
	if f := cmd.Flag("cluster"); f != nil {
		name = f.Value.String()
	}
	return a.Ask(cmd, func(ctx context.Context, env *cluster.Env) ([]string, error) {
		nodes, err := cluster.Nodes(ctx, env.Provider, name)
		names := make([]string, 0, len(nodes))
		for _, n := range nodes {
			names = append(names, n.Name)
		}
		return names, err
	})
}

// Ask calls f to get shell completions from the provider. It returns none if the provider is
// unreachable. If f fails, Ask still returns any partial results.
func (a *App) Ask(cmd *cobra.Command, f func(context.Context, *cluster.Env) ([]string, error)) ([]string, cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(cmd.Context(), completionTimeout)
	defer cancel()
	env, err := a.Env(ctx)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	names, _ := f(ctx, env)
	return names, cobra.ShellCompDirectiveNoFileComp
}

// AddCluster adds the --cluster flag, which selects an existing cluster.
func (a *App) AddCluster(cmd *cobra.Command, name *string) {
	cmd.Flags().StringVar(name, "cluster", "", "cluster name (default: the only cluster, or the current context's)")
	Complete(cmd, "cluster", func(cmd *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
		return a.ClusterNames(cmd, nil, prefix)
	})
}

// options returns the supported configuration values. Errors are ignored and yield no completions.
func (a *App) options() clusterconfig.Options {
	options, _ := a.Deps.Config()
	return options
}

// KubernetesVersions completes the known Kubernetes versions and version labels.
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

// AllNodeNames completes node names for a flag. Unlike NodeNames, it ignores positional arguments.
func (a *App) AllNodeNames(cmd *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return a.NodeNames(cmd, nil, prefix)
}

// MoreNodeNames completes node names that are not on the command line yet.
func (a *App) MoreNodeNames(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	names, directive := a.NodeNames(cmd, nil, prefix)
	return slices.DeleteFunc(names, func(name string) bool {
		return slices.ContainsFunc(args, func(arg string) bool { return arg == name || strings.HasSuffix(name, "-"+arg) })
	}), directive
}
