package cluster

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// List describes all clusters, sorted by name. If a cluster cannot be inspected, List prints a note
// and continues.
func (env *Env) List(ctx context.Context) ([]Info, error) {
	names, err := env.Names(ctx)
	if err != nil {
		return nil, err
	}
	infos := make([]Info, 0, len(names))
	for _, name := range names {
		info, err := env.Inspect(ctx, name)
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
func (env *Env) Inspect(ctx context.Context, name string) (Info, error) {
	info := Info{Name: name, Status: "unknown", Nodes: []NodeInfo{}}
	nodes, err := env.Machines(ctx, name)
	if err != nil {
		return info, err
	}
	if len(nodes) == 0 {
		info.Status = string(Incomplete)
		return info, nil
	}
	if f, err := FactsOf(nodes); err == nil {
		info.Kubernetes, info.Ephemeral, info.CNI = f.Kubernetes, f.Ephemeral, f.CNI
	}
	access, err := env.Provider.Access(ctx)
	if err != nil {
		return info, err
	}
	info.Server, _ = ServerOf(nodes, access) // "" without a load balancer
	info.Created = slices.MinFunc(nodes, func(a, b provider.Node) int { return a.Created.Compare(b.Created) }).Created
	info.Nodes = env.DescribeLive(ctx, nodes)
	info.Runtime = RuntimesOf(info.Nodes)
	if i := slices.IndexFunc(nodes, IsControlPlane); i >= 0 {
		info.Kubernetes = cmp.Or(info.Nodes[i].Kubernetes, info.Kubernetes)
	}
	state, _, err := env.StateOf(ctx, nodes)
	if err != nil {
		return info, err
	}
	info.Status = string(statusOf(state, nodes))
	return info, nil
}

// Nodes describes the nodes and load balancer of a cluster, or of all clusters if name is empty. It
// reports the container runtimes that the nodes were created with.
func (env *Env) Nodes(ctx context.Context, name string) ([]NodeInfo, error) {
	nodes, err := env.Existing(ctx, name)
	if err != nil {
		return nil, err
	}
	return append([]NodeInfo{}, xslices.Map(nodes, Describe)...), nil
}

// Existing returns the machines of a cluster, or a *NotFoundError if it has none. If name is empty,
// it returns the machines of all clusters.
func (env *Env) Existing(ctx context.Context, name string) ([]provider.Node, error) {
	nodes, err := env.Machines(ctx, name)
	if err != nil {
		return nil, err
	}
	if name != "" && len(nodes) == 0 {
		return nil, env.NoSuchCluster(ctx, name)
	}
	return nodes, nil
}

// Describe describes a machine from its labels, without reading any of its files.
func Describe(n provider.Node) NodeInfo {
	info := NodeInfo{
		Cluster: n.Labels[nodespec.LabelCluster], Name: n.Name, Role: n.Labels[nodespec.LabelRole],
		State: string(n.State), Image: n.Image, Addresses: append([]string{}, xslices.Map(n.Addrs, netip.Addr.String)...),
	}
	if !IsLoadBalancer(n) {
		info.Kubernetes = n.Labels[nodespec.LabelKubernetes]
	}
	if runtime, err := FirstRuntimeOf(n); err == nil && !IsLoadBalancer(n) {
		info.Runtime = runtime.Name
	}
	return info
}

// NotFoundError reports that a cluster, node or other named object does not exist.
type NotFoundError struct {
	Kind, Name string
	Known      []string // names of the existing objects of that kind
}

func (e *NotFoundError) Error() string {
	if e.Name == "" {
		return "no " + e.Kind + "s found"
	}
	return fmt.Sprintf("%s %q not found", e.Kind, e.Name)
}

// Hint lists the existing names, or suggests creating a cluster.
func (e *NotFoundError) Hint() string {
	switch {
	case len(e.Known) > 0:
		return "choose one of: " + strings.Join(e.Known, ", ")
	case e.Kind == "fault":
		return "the cluster has no active faults; this one may have expired"
	}
	return "create a cluster: kluster create"
}

// ExitCode returns the exit status of a usage error.
func (e *NotFoundError) ExitCode() int { return failure.CodeUsage }

// NoSuchCluster returns a *NotFoundError for the named cluster that lists the existing clusters.
func (env *Env) NoSuchCluster(ctx context.Context, name string) error {
	known, err := env.Names(ctx)
	if err != nil {
		return err
	}
	return &NotFoundError{Kind: "cluster", Name: name, Known: known}
}
