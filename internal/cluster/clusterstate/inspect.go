package clusterstate

import (
	"cmp"
	"context"
	"slices"

	"github.com/kluster-project/kluster/internal/cluster"
)

// List describes all clusters, sorted by name. If a cluster cannot be inspected, List prints a note
// and continues.
func List(ctx context.Context, env *cluster.Env) ([]cluster.Info, error) {
	names, err := cluster.Names(ctx, env)
	if err != nil {
		return nil, err
	}
	infos := make([]cluster.Info, 0, len(names))
	for _, name := range names {
		info, err := Inspect(ctx, env, name)
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if err != nil {
			env.Reporter.Note("cluster %s: %v", name, err)
		}
		infos = append(infos, info)
	}
	return infos, nil
}

// Inspect describes one cluster. On error, it also returns the information gathered so far.
func Inspect(ctx context.Context, env *cluster.Env, name string) (cluster.Info, error) {
	info := cluster.Info{Name: name, State: "unknown", Nodes: []cluster.NodeInfo{}}
	nodes, err := cluster.Machines(ctx, env, name)
	if err != nil {
		return info, err
	}
	if len(nodes) == 0 {
		info.State = string(Incomplete)
		return info, nil
	}
	if f, err := cluster.FactsOf(nodes); err == nil {
		info.Kubernetes, info.Ephemeral, info.CNI = f.Kubernetes, f.Ephemeral, f.CNI
	}
	access, err := env.Provider.Access(ctx)
	if err != nil {
		return info, err
	}
	info.Server, _ = cluster.ServerOf(nodes, access) // "" without a load balancer
	info.Created = slices.MinFunc(nodes, func(a, b cluster.Node) int { return a.Created.Compare(b.Created) }).Created
	info.Nodes = cluster.DescribeLive(ctx, nodes)
	info.Runtime = cluster.RuntimesOf(info.Nodes)
	if i := slices.IndexFunc(nodes, cluster.Node.IsControlPlane); i >= 0 {
		info.Kubernetes = cmp.Or(info.Nodes[i].KubernetesVersion, info.Kubernetes)
	}
	state, _, err := StateOf(ctx, env.Provider, nodes)
	if err != nil {
		return info, err
	}
	info.State = string(statusOf(state, nodes))
	return info, nil
}
