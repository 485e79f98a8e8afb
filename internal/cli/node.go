package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/lifecycle"
)

func newNodeCmd(a *app) *cobra.Command {
	return command.NewGroupCmd("node", "List, add, remove, stop, start and restart nodes",
		newNodeListCmd(a, "list"), newNodeAddCmd(a), newNodeRemoveCmd(a),
		newNodeLifecycleCmd(a, stopNode), newNodeLifecycleCmd(a, startNode), newNodeLifecycleCmd(a, restartNode), newNodeLifecycleCmd(a, rebootNode),
	)
}

// Lifecycle commands for individual nodes.
var (
	stopNode = lifecycleVerb{
		lifecycle.Stop, "stopped", "Stop nodes and keep their data",
		`Stop nodes in parallel without draining them. To Kubernetes, they look like machines that were
powered off, and after a few minutes it reschedules their pods where it can.

A node stays stopped until you run "kluster node start" or "kluster start", even if the container
engine or the host restarts.

Stopping control plane nodes requires --force if etcd would lose quorum, because the API would
become unavailable.`,
	}
	startNode = lifecycleVerb{
		lifecycle.Start, "ready", "Start nodes and wait until they are Ready",
		`Start stopped nodes and resume paused ones, in parallel. Wait until each node is Ready and, on
control plane nodes, until the API server responds.`,
	}
	restartNode = lifecycleVerb{
		lifecycle.Restart, "ready", "Restart nodes one at a time",
		`Restart nodes as in a power cycle: the container engine stops and starts each node's container.
Each node must be Ready before the next one restarts. To reboot through systemd instead, use
"kluster node reboot".

Restarting a control plane node requires --force if another one is down and etcd would lose quorum.`,
	}
	rebootNode = lifecycleVerb{
		lifecycle.Reboot, "ready", "Reboot nodes with systemd, one at a time",
		`Reboot nodes as "systemctl reboot" does: systemd stops all services and exits, and the
container engine starts the node again. Each node must be Ready before the next one reboots.

Use it to test systemd inhibitor locks (such as the kubelet's graceful node shutdown) and the
container's restart policy. "kluster node restart" bypasses both.

Rebooting a control plane node requires --force if another one is down and etcd would lose quorum.`,
	}
)

const nodeArgHelp = "\n\nNODE is a node name, with or without the cluster name prefix."

func requireNodes(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return command.UsageError(cmd, "no nodes specified; list them with: kluster get nodes")
	}
	return nil
}

func newNodeLifecycleCmd(a *app, v lifecycleVerb) *cobra.Command {
	opts := &lifecycleOptions{}
	cmd := &cobra.Command{
		Use:     string(v.verb) + " NODE...",
		Short:   v.short,
		Long:    v.long + nodeArgHelp + " It is not an error if a node is\nalready in the requested state.",
		Example: fmt.Sprintf("  kluster node %[1]s worker-1\n  kluster node %[1]s mine-control-plane-2 mine-worker-1 -o json", v.verb),
		Args:    requireNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Nodes = args
			return runLifecycle(cmd, a, v, opts)
		},
		ValidArgsFunction: a.Complete.MoreNodeNames,
	}
	a.AddCluster(cmd, &opts.Cluster)
	addLifecycleFlags(cmd, opts)
	if v.verb != lifecycle.Start {
		cmd.Flags().BoolVar(&opts.Force, "force", false, "proceed even if etcd would lose quorum")
	}
	return cmd
}
