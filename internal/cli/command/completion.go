package command

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/snapshot"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// completionTimeout limits provider queries, so that tab completion never hangs.
const completionTimeout = 2 * time.Second

// Completions holds the shell completions that several commands use.
type Completions struct{ app *App }

// ClusterNames completes cluster names.
func (c Completions) ClusterNames(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return c.app.Ask(cmd, func(ctx context.Context, env *cluster.Env) ([]string, error) {
		return cluster.Names(ctx, env)
	})
}

// NodeNames completes node names. If --cluster is set, it offers only that cluster's nodes.
func (c Completions) NodeNames(cmd *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveDefault
	}
	name := ""
	if f := cmd.Flag("cluster"); f != nil {
		name = f.Value.String()
	}
	return c.app.Ask(cmd, func(ctx context.Context, env *cluster.Env) ([]string, error) {
		nodes, err := cluster.Nodes(ctx, env, name)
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
		return a.Complete.ClusterNames(cmd, nil, prefix)
	})
}

// options returns the supported configuration values. Errors are ignored and yield no completions.
func (c Completions) options() clusterconfig.Options {
	options, _ := c.app.Deps.Config()
	return options
}

// KubernetesVersions completes the known Kubernetes versions and version labels.
func (c Completions) KubernetesVersions(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return slices.Concat(c.options().KubernetesVersions, []string{"stable", "latest", "ci/latest"}), cobra.ShellCompDirectiveNoFileComp
}

// RuntimeNames completes container runtimes.
func (c Completions) RuntimeNames(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return c.WithVersions(c.options().Runtimes)
}

// OciRuntimeNames completes OCI runtimes.
func (c Completions) OciRuntimeNames(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	return c.WithVersions(c.options().OCIRuntimes)
}

// WithVersions completes runtimes, alone and with each of their known minor versions.
func (c Completions) WithVersions(names []string) ([]string, cobra.ShellCompDirective) {
	known := c.options().RuntimeVersions
	return slices.Concat(names, xslices.FlatMap(names, known.Choices)), cobra.ShellCompDirectiveNoFileComp
}

// AddonNames completes add-ons that are not on the command line yet.
func (c Completions) AddonNames(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
	left := slices.DeleteFunc(slices.Clone(c.options().Addons), func(name string) bool { return slices.Contains(args, name) })
	return left, cobra.ShellCompDirectiveNoFileComp
}

// AllNodeNames completes node names for a flag. Unlike NodeNames, it ignores positional arguments.
func (c Completions) AllNodeNames(cmd *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
	return c.NodeNames(cmd, nil, prefix)
}

// MoreNodeNames completes node names that are not on the command line yet.
func (c Completions) MoreNodeNames(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	names, directive := c.NodeNames(cmd, nil, prefix)
	return slices.DeleteFunc(names, func(name string) bool {
		return slices.ContainsFunc(args, func(arg string) bool { return arg == name || strings.HasSuffix(name, "-"+arg) })
	}), directive
}

// SnapshotNames completes the names of snapshots stored in the container engine.
func (c Completions) SnapshotNames(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	return c.app.Ask(cmd, func(ctx context.Context, env *cluster.Env) (names []string, err error) {
		all, err := snapshot.List(ctx, env)
		for _, info := range all {
			names = append(names, info.Name)
		}
		return names, err
	})
}

// SnapshotsOrFiles completes snapshot names, and falls back to file names.
func (c Completions) SnapshotsOrFiles(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
	names, _ := c.SnapshotNames(cmd, args, prefix)
	return names, cobra.ShellCompDirectiveDefault
}
