package cli

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/node"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

type nodeAddOptions struct {
	node.AddOptions
	role, output command.Choice
}

const nodeAddLong = `Add nodes to a running cluster.

New nodes inherit the runtime, registry mirrors, credentials and cluster-wide patches of the
existing nodes, but not the images from "kluster load". Control plane nodes join one at a time.

If the command fails or is interrupted, it removes the new nodes. Only one command at a time can
change a cluster's nodes.`

const nodeAddExample = `  # Add a worker
  kluster node add

  # Add two workers that run CRI-O
  kluster node add --count 2 --runtime cri-o

  # Add two control plane nodes and print the result as JSON
  kluster node add --role control-plane --count 2 -o json`

func newNodeAddCmd(a *app) *cobra.Command {
	opts := &nodeAddOptions{}
	cmd := &cobra.Command{
		Use:     "add",
		Short:   "Add nodes to a running cluster",
		Long:    nodeAddLong,
		Example: nodeAddExample,
		RunE: func(cmd *cobra.Command, _ []string) error {
			opts.Role = nodespec.Role(opts.role.Value)
			return runNodeAdd(cmd.Context(), a, opts)
		},
	}
	a.AddClusterArg(cmd, &opts.Cluster)
	command.AddChoice(cmd, &opts.role, "role", "", "role of the new nodes", string(nodespec.RoleWorker), string(nodespec.RoleControlPlane))
	f := cmd.Flags()
	f.IntVar(&opts.Count, "count", 1, "number of nodes to add")
	f.StringVar(&opts.Runtime, "runtime", "",
		"container runtime, as NAME[@VERSION]: "+strings.Join(cri.Names(), ", ")+" (default: the first control plane's)")
	f.StringVar(&opts.OCIRuntime, "oci-runtime", "",
		"OCI runtime, as NAME[@VERSION]: "+strings.Join(cri.OCINames(), ", ")+" (default: the first control plane's, if --runtime matches)")
	f.StringVar(&opts.Image, "image", "", "node image, pulled if missing (default: that of a node with the runtime)")
	addTimeout(cmd, &opts.Wait, "time to wait for the nodes to be Ready")
	command.AddOutput(cmd, &opts.output, command.FormatName)
	command.Complete(cmd, "runtime", a.Complete.RuntimeNames)
	command.Complete(cmd, "oci-runtime", a.Complete.OciRuntimeNames)
	command.Complete(cmd, "image", a.imageNames)
	return cmd
}

// imageNames provides shell completion for node image names.
func (a *app) imageNames(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	return a.Ask(cmd, func(ctx context.Context, env *cluster.Env) ([]string, error) {
		images, err := nodeimages.List(ctx, env)
		return imageTable(images).Names(), err
	})
}

func runNodeAdd(ctx context.Context, a *app, opts *nodeAddOptions) error {
	env, err := a.Existing(ctx, &opts.Cluster)
	if err != nil {
		return err
	}
	began := time.Now()
	added, err := node.Add(ctx, env, opts.AddOptions)
	if err != nil {
		return err
	}
	for _, note := range added.Notes {
		a.Reporter().Note("%s", note)
	}
	summary := did(began, "added %s to cluster %s", status.Count(len(added.Nodes), "node"), opts.Cluster)
	names := make([]string, 0, len(added.Nodes))
	for _, n := range added.Nodes {
		names = append(names, n.Name)
	}
	return finish(a, added.Outcome, summary, a.Print(opts.output.Value, added, names...), outcome.IfBroken)
}
