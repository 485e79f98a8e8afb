package cli

import (
	"context"
	"errors"
	"regexp"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/node"
)

type nodeRemoveOptions struct {
	node.RemoveOptions
	verdict verdictFlags
	output  command.Choice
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

If you interrupt the command before it removes the etcd member, the node is restored, but evicted
pods do not move back. After that point, the removal runs to completion. If kluster is killed, run
the same command again.` + verdictHelp

const nodeRemoveExample = `  kluster node remove worker-2
  kluster node remove mine-control-plane-3 --timeout 10m -o json`

func newNodeRemoveCmd(a *app) *cobra.Command {
	opts := &nodeRemoveOptions{}
	cmd := &cobra.Command{
		Use:     "remove NODE...",
		Short:   "Drain nodes and remove them from a cluster",
		Long:    nodeRemoveLong + nodeArgHelp,
		Example: nodeRemoveExample,
		Args:    requireNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Nodes = args
			return runNodeRemove(cmd.Context(), a, opts)
		},
		ValidArgsFunction: a.Complete.MoreNodeNames,
	}
	a.AddCluster(cmd, &opts.Cluster)
	f := cmd.Flags()
	f.BoolVar(&opts.Force, "force", false, "proceed even if etcd quorum, volumes or unmanaged pods are lost")
	opts.verdict.addTo(cmd)
	addTimeout(cmd, &opts.Timeout, "time limit per node, including the drain")
	command.AddOutput(cmd, &opts.output, command.FormatName)
	return cmd
}

// shortNodeName matches kluster's and kind's node names without the cluster name prefix.
var shortNodeName = regexp.MustCompile(`^(control-plane|worker)(-?\d+)?$`)

func runNodeRemove(ctx context.Context, a *app, opts *nodeRemoveOptions) error {
	env, err := a.Existing(ctx, &opts.Cluster, opts.Nodes...)
	if err != nil {
		return err
	}
	machines, err := cluster.Nodes(ctx, env, opts.Cluster)
	if err != nil {
		return err
	}
	// An unknown name is not an error: a Node object or etcd member may outlive its container.
	for i, wanted := range opts.Nodes {
		if n, err := command.FindNode(machines, wanted); err == nil {
			opts.Nodes[i] = n.Name
		} else if shortNodeName.MatchString(wanted) {
			opts.Nodes[i] = opts.Cluster + "-" + wanted
		}
	}
	began := time.Now()
	removed, o, err := node.Remove(ctx, env, opts.RemoveOptions)
	summary := did(began, "removed %s from cluster %s", status.Count(len(removed), "node"), opts.Cluster)
	names := make([]string, 0, len(removed))
	for _, n := range removed {
		names = append(names, n.Node)
	}
	err = errors.Join(err, a.Print(opts.output.Value, command.ListOf(removed), names...))
	return finish(a, o, summary, err, opts.verdict.policy())
}
