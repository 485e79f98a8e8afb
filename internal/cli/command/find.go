package command

import (
	"context"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Existing connects to the provider, resolves *name to an existing cluster and checks its state. If
// *name is empty, Existing tries these defaults in order: the cluster of the given nodes, the only
// existing cluster, and the cluster of the current kubeconfig context.
func (a *App) Existing(ctx context.Context, name *string, nodes ...string) (*cluster.Env, error) {
	env, err := a.Env(ctx)
	if err != nil {
		return nil, err
	}
	if *name == "" && len(nodes) > 0 {
		machines, err := cluster.Nodes(ctx, env, "")
		if err != nil {
			return nil, err
		}
		*name = ownerOf(machines, nodes)
	}
	if *name, err = cluster.Only(ctx, env, *name); err != nil {
		return nil, err
	}
	return env, a.CheckState(ctx, *name)
}

// CheckState returns an error if the command cannot run in the cluster's current state. Call
// App.Env first.
func (a *App) CheckState(ctx context.Context, name string) error {
	if a.Accepts == nil {
		return nil
	}
	return clusterstate.Check(ctx, a.env, name, a.Accepts)
}

// ExistingNodes is like Existing, but also checks that the nodes exist. It expands short names such
// as "worker-1" to full names in place.
func (a *App) ExistingNodes(ctx context.Context, name *string, nodes []string) (*cluster.Env, error) {
	env, err := a.Existing(ctx, name, nodes...)
	if err != nil || len(nodes) == 0 {
		return env, err
	}
	machines, err := cluster.Nodes(ctx, env, *name)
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
	return env, nil
}

// ownerOf derives a cluster name from the first full node name in the list: "dev-worker-3" gives
// "dev". The node does not have to exist. ownerOf returns "" if all the names are short, such as
// "worker-3".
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

// Node is like Existing, but also looks up one of the cluster's nodes by name.
func (a *App) Node(ctx context.Context, name, wanted string) (*cluster.Env, cluster.NodeInfo, error) {
	env, err := a.Existing(ctx, &name, wanted)
	if err != nil {
		return nil, cluster.NodeInfo{}, err
	}
	machines, err := cluster.Nodes(ctx, env, name)
	if err != nil {
		return nil, cluster.NodeInfo{}, err
	}
	node, err := FindNode(machines, wanted)
	return env, node, err
}

// FindNode finds a node by name, with or without the cluster name prefix.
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
