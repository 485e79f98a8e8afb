package cluster

import (
	"context"
	"net/netip"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Nodes describes the nodes and load balancer of a cluster, or of all clusters if name is empty. It
// reports the container runtimes that the nodes were created with.
func Nodes(ctx context.Context, env *Env, name string) ([]NodeInfo, error) {
	nodes, err := existing(ctx, env, name)
	if err != nil {
		return nil, err
	}
	return append([]NodeInfo{}, xslices.Map(nodes, Describe)...), nil
}

// existing is like Machines, but returns a *NotFoundError if a named cluster has none.
func existing(ctx context.Context, env *Env, name string) ([]Node, error) {
	nodes, err := Machines(ctx, env, name)
	if err != nil {
		return nil, err
	}
	if name != "" && len(nodes) == 0 {
		return nil, NoSuchCluster(ctx, env, name)
	}
	return nodes, nil
}

// Describe describes a machine from its labels, without reading any of its files.
func Describe(n Node) NodeInfo {
	info := NodeInfo{
		Cluster: n.Labels[nodespec.LabelCluster], Name: n.Name, Role: n.Labels[nodespec.LabelRole],
		State: string(n.State), Image: n.Image, Addresses: append([]string{}, xslices.Map(n.Addrs, netip.Addr.String)...),
	}
	if !n.IsLoadBalancer() {
		info.KubernetesVersion = n.Labels[nodespec.LabelKubernetes]
	}
	if runtime, err := FirstRuntimeOf(n); err == nil && !n.IsLoadBalancer() {
		info.Runtime = runtime.Name
	}
	return info
}

// NoSuchCluster returns a *NotFoundError for the named cluster that lists the existing clusters.
func NoSuchCluster(ctx context.Context, env *Env, name string) error {
	known, err := Names(ctx, env)
	if err != nil {
		return err
	}
	return &NotFoundError{Kind: "cluster", Name: name, Known: known}
}

// LogRuntime returns the node's container runtime, or the default runtime if it is unknown.
func (i NodeInfo) LogRuntime() cri.Runtime {
	if runtime, err := cri.Get(i.Runtime); err == nil {
		return runtime
	}
	return cri.All()[0]
}
