package kindcmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cluster"
)

func newGetClustersCmd(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "clusters",
		Short: "List clusters",
		Args:  noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			names, err := clusterNames(cmd.Context(), a)
			if err != nil {
				return err
			}
			return printLines(a, names, "No kind clusters found.")
		},
	}
}

// printLines prints lines to stdout. If there are no lines, it prints the given message to stderr.
func printLines(a *app, lines []string, none string) error {
	if len(lines) == 0 {
		a.say("%s", none)
		return nil
	}
	return a.print("%s\n", strings.Join(lines, "\n"))
}

func newGetNodesCmd(a *app) *cobra.Command {
	var name string
	var all bool
	cmd := &cobra.Command{
		Use:   "nodes",
		Short: "List a cluster's nodes",
		Args:  noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			name, none := resolveName(a, name), "No kind nodes for any cluster."
			if all {
				name = ""
			} else {
				none = fmt.Sprintf("No kind nodes found for cluster %q.", name)
			}
			nodes, err := nodesOf(cmd.Context(), a, name)
			if err != nil {
				return err
			}
			if len(nodes) == 0 && !all {
				defer sayNativeHint(cmd.Context(), a, name, "get nodes")
			}
			return printLines(a, cluster.NodeNames(nodes), none)
		},
	}
	addName(a, cmd, &name)
	cmd.Flags().BoolVarP(&all, "all-clusters", "A", false, "list the nodes of all clusters")
	return cmd
}

func newGetKubeconfigCmd(a *app) *cobra.Command {
	var name string
	var internal bool
	cmd := &cobra.Command{
		Use:   "kubeconfig",
		Short: "Print a cluster's kubeconfig",
		Args:  noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			name := resolveName(a, name)
			if err := checkExists(cmd.Context(), a, name, "get kubeconfig"); err != nil {
				return err
			}
			env, err := a.Env(cmd.Context())
			if err != nil {
				return err
			}
			conf, err := cluster.Kubeconfig(cmd.Context(), env, name, internal)
			if err != nil {
				return err
			}
			return a.print("%s\n", conf)
		},
	}
	addName(a, cmd, &name)
	cmd.Flags().BoolVar(&internal, "internal", false, "use the internal API server address")
	return cmd
}

// checkExists returns an error with kind's wording if the cluster does not exist.
func checkExists(ctx context.Context, a *app, name, equivalent string) error {
	nodes, err := nodesOf(ctx, a, name)
	if err != nil || len(nodes) > 0 {
		return err
	}
	err = fmt.Errorf("could not locate any control plane nodes for cluster named '%s'. Use the --name option to select a different cluster", name)
	return notFound(ctx, a, err, name, equivalent)
}
