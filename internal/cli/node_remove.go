package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/node"
)

// nodeRemoveOptions are the flags of "node remove".
type nodeRemoveOptions struct {
	node.RemoveOptions
	output command.Choice
}

const nodeRemoveLong = `Remove nodes from a running cluster, one at a time.

Each node is cordoned and drained, respecting PodDisruptionBudgets. A control plane node is then
taken out of the load balancer, its API server is shut down gracefully, and its etcd member is
removed. Finally, the Node object, the container and its volumes are deleted. A node that is down is
not drained, and its pods are rescheduled immediately.

--force is required if etcd would lose quorum, or if PersistentVolumes or pods without a controller
would be lost. It does not override PodDisruptionBudgets: stop the node first to skip the drain. The
last control plane node cannot be removed; use "kluster delete" instead. If an even number of
control plane nodes remains, a warning explains how to return to an odd number.

An interrupt before the etcd member is removed rolls back everything except evictions. After that
point, the removal runs to completion. If kluster is killed, run the same command again.`

const nodeRemoveExample = `  kluster node remove worker-2
  kluster node remove mine-control-plane-3 --timeout 10m -o json`

func newNodeRemoveCmd(a *app) *cobra.Command {
	opts := &nodeRemoveOptions{}
	cmd := &cobra.Command{
		Use:     "remove NODE...",
		Short:   "Drain nodes and remove them from a cluster",
		Long:    nodeRemoveLong + nodesWords,
		Example: nodeRemoveExample,
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) == 0:
				return command.UsageError(cmd, "no nodes specified; list them with: kluster get nodes")
			case opts.Timeout <= 0:
				return command.UsageError(cmd, "invalid --timeout %v: must be greater than 0", opts.Timeout)
			}
			opts.Nodes = args
			return runNodeRemove(cmd.Context(), a, opts)
		},
		ValidArgsFunction: a.MoreNodeNames,
	}
	a.AddCluster(cmd, &opts.Cluster)
	f := cmd.Flags()
	f.BoolVar(&opts.Force, "force", false, "proceed even if etcd quorum, volumes or unmanaged pods are lost")
	f.DurationVar(&opts.Timeout, "timeout", defaultTimeout, "time limit per node, including the drain")
	command.AddChoice(cmd, &opts.output, "output", "o", "output format", command.FormatName, command.FormatJSON)
	return cmd
}

// nodesWords is the help text for the NODE argument.
const nodesWords = `

NODE is a node name, with or without the cluster name prefix.`

func runNodeRemove(ctx context.Context, a *app, opts *nodeRemoveOptions) error {
	env, err := a.Existing(ctx, &opts.Cluster, opts.Nodes...)
	if err != nil {
		return err
	}
	machines, err := env.Nodes(ctx, opts.Cluster)
	if err != nil {
		return err
	}
	for i, wanted := range opts.Nodes {
		if n, err := command.FindNode(machines, wanted); err == nil {
			opts.Nodes[i] = n.Name
		} // not an error: the container may be gone while its Node object or etcd member remains
	}
	began := time.Now()
	removed, err := node.Remove(ctx, env, opts.RemoveOptions)
	if err == nil {
		a.Reporter().Note("removed %s from cluster %s in %s", plural(len(removed), "node"), opts.Cluster, status.Short(time.Since(began)))
	}
	names := make([]string, 0, len(removed))
	for _, n := range removed {
		names = append(names, n.Node)
	}
	return errors.Join(err, a.Print(opts.output.Value, command.ListOf(removed), names...))
}
