package kindcmd

import (
	"context"
	"errors"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func newDeleteCmd(a *app) *cobra.Command {
	var name, file string
	cmd := &cobra.Command{
		Use:   "cluster",
		Short: "Delete a cluster",
		Args:  noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			name := resolveName(a, name)
			a.say("Deleting cluster %q ...", name)
			deleted, err := deleteCluster(cmd.Context(), a, name, file)
			if err == nil && len(deleted) > 0 {
				a.say("Deleted nodes: %q", deleted)
			}
			return err
		},
	}
	addName(a, cmd, &name)
	command.AddKubeconfig(cmd, &file)
	return cmd
}

func newDeleteManyCmd(a *app) *cobra.Command {
	var file string
	var all bool
	cmd := &cobra.Command{
		Use:   "clusters [NAME...]",
		Short: "Delete one or more clusters",
		Args:  cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, names []string) error {
			if !all && len(names) == 0 {
				return errors.New("no cluster names provided")
			}
			if all {
				var err error
				if names, err = clusterNames(cmd.Context(), a); err != nil {
					return err
				}
			}
			deleted := []string{}
			for _, name := range names {
				_, err := deleteCluster(cmd.Context(), a, name, file)
				if cmd.Context().Err() != nil {
					return context.Cause(cmd.Context())
				}
				if err != nil {
					a.say("failed to delete cluster %q: %v", name, err)
					continue
				}
				deleted = append(deleted, name)
			}
			a.say("Deleted clusters: %q", deleted)
			return nil
		},
	}
	command.AddKubeconfig(cmd, &file)
	cmd.Flags().BoolVarP(&all, "all", "A", false, "delete all clusters")
	return cmd
}

// deleteCluster removes a cluster that uses kind's naming and returns its node names. It also removes
// partial clusters and clusters created by kind itself.
func deleteCluster(ctx context.Context, a *app, name, file string) ([]string, error) {
	if name == "" { // an empty name would match every cluster
		return nil, errors.New("cluster name must not be empty")
	}
	nodes, err := nodesOf(ctx, a, name)
	if err != nil {
		return nil, err
	}
	kindNames, err := usesKindNames(ctx, a, name)
	if err != nil {
		return nil, err
	}
	if kindNames {
		env, err := a.Env(ctx)
		if err != nil {
			return nil, err
		}
		if _, err := cleanup.Delete(ctx, env, name, file); err != nil {
			return nil, err
		}
	}
	if !kindNames {
		sayNativeHint(ctx, a, name, "delete")
	}
	if slices.ContainsFunc(nodes, isForeign) {
		if err := a.engine.Remove(ctx, provider.Selector{naming.KindClusterLabel: name}); err != nil {
			return nil, err
		}
	}
	return cluster.NodeNames(nodes), removeContext(ctx, name, file)
}

// isForeign reports whether a node was created by kind rather than kluster.
func isForeign(n cluster.Node) bool { return n.Labels[nodespec.LabelCluster] == "" }

// usesKindNames returns false for clusters from "kluster create", which kind commands must not
// touch. It returns true for any other name, even if no such cluster exists.
func usesKindNames(ctx context.Context, a *app, name string) (bool, error) {
	machines, err := a.machines(ctx, provider.Selector{nodespec.LabelCluster: name})
	if err != nil || len(machines) == 0 {
		return err == nil, err // leftover volumes or a kubeconfig entry may need deleting
	}
	f, err := cluster.FactsOf(machines)
	return err == nil && f.Naming == naming.Kind, err
}

// removeContext removes a cluster's context from the kubeconfig files. Like kind, it does so even
// if another tool wrote the context. However, it keeps the context of a different kluster cluster
// with the same name.
func removeContext(ctx context.Context, name, file string) error {
	paths := []string{file}
	if file == "" {
		paths, _ = kubeconfig.Paths(os.Getenv) // no home directory means no kubeconfig
	}
	var errs []error
	for _, path := range paths {
		_, err := kubeconfig.Remove(ctx, path, naming.Kind.Context(name), nil)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
