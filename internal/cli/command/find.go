package command

import (
	"context"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/nodespec"
)

// Existing reaches the engine and settles which cluster a verb works on: the named one, which must
// exist, else the one whose nodes the verb is about, else the current one. It calls CheckState.
func (a *App) Existing(ctx context.Context, name *string, nodes ...string) (Clusters, error) {
	clusters, err := a.Manager(ctx)
	if err != nil {
		return nil, err
	}
	if *name == "" && len(nodes) > 0 {
		machines, err := clusters.Nodes(ctx, "")
		if err != nil {
			return nil, err
		}
		*name = ownerOf(machines, nodes)
	}
	if *name, err = clusters.Only(ctx, *name); err != nil {
		return nil, err
	}
	return clusters, a.CheckState(ctx, *name)
}

// CheckState refuses a cluster whose state the command does not accept. Call Manager first.
func (a *App) CheckState(ctx context.Context, name string) error {
	if a.Accepts == nil {
		return nil
	}
	return a.clusters.CheckState(ctx, name, a.Accepts)
}

// ExistingNodes is Existing for a verb on nodes, or on all when none is named. They may be called by what
// follows the cluster's name in theirs, and have their whole names afterwards.
func (a *App) ExistingNodes(ctx context.Context, name *string, nodes []string) (Clusters, error) {
	clusters, err := a.Existing(ctx, name, nodes...)
	if err != nil || len(nodes) == 0 {
		return clusters, err
	}
	machines, err := clusters.Nodes(ctx, *name)
	if err != nil {
		return nil, err
	}
	for i, wanted := range nodes {
		n, err := FindNode(machines, wanted)
		if err != nil {
			return nil, err
		}
		nodes[i] = n.Name
	}
	return clusters, nil
}

// ownerOf is the cluster of the first node that is called by its full name, "" if none
// is. The node may be gone already, or not have been made.
func ownerOf(machines []cluster.NodeInfo, nodes []string) string {
	for _, node := range nodes {
		stem := strings.TrimRight(node, "0123456789")
		for _, m := range machines {
			for _, role := range []nodespec.Role{nodespec.RoleControlPlane, nodespec.RoleWorker} {
				if m.Name == node || m.Cluster+"-"+string(role)+"-" == stem {
					return m.Cluster
				}
			}
		}
	}
	return ""
}

// Node is Existing for a verb on one node.
func (a *App) Node(ctx context.Context, name, wanted string) (Clusters, cluster.NodeInfo, error) {
	clusters, err := a.Existing(ctx, &name, wanted)
	if err != nil {
		return nil, cluster.NodeInfo{}, err
	}
	machines, err := clusters.Nodes(ctx, name)
	if err != nil {
		return nil, cluster.NodeInfo{}, err
	}
	node, err := FindNode(machines, wanted)
	return clusters, node, err
}

// FindNode finds a node by its name, whole or without that of the cluster.
func FindNode(machines []cluster.NodeInfo, wanted string) (cluster.NodeInfo, error) {
	known := make([]string, 0, len(machines))
	for _, m := range machines {
		if m.Name == wanted || m.Name == m.Cluster+"-"+wanted {
			return m, nil
		}
		known = append(known, m.Name)
	}
	return cluster.NodeInfo{}, &cluster.NotFoundError{Kind: "node", Name: wanted, Known: known}
}
