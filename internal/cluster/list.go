package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// List describes every cluster of the engine, by name. One whose nodes do not
// answer is told of, and does not hide the others.
func (m *Manager) List(ctx context.Context) ([]Info, error) {
	names, err := m.Names(ctx)
	if err != nil {
		return nil, err
	}
	infos := make([]Info, 0, len(names))
	for _, name := range names {
		info, err := m.Inspect(ctx, name)
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if err != nil {
			m.Reporter.Note("cluster %s: %v", name, err)
		}
		infos = append(infos, info)
	}
	return infos, nil
}

// Inspect describes one cluster, as far as it can be told when there is an error.
func (m *Manager) Inspect(ctx context.Context, name string) (Info, error) {
	info := Info{Name: name, Status: "unknown", Nodes: []NodeInfo{}}
	nodes, err := m.Machines(ctx, name)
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
	access, err := m.Provider.Access(ctx)
	if err != nil {
		return info, err
	}
	info.Server, _ = ServerOf(nodes, access) // "" without a load balancer
	info.Created = nodes[0].Created
	info.Nodes = m.DescribeNow(ctx, nodes)
	info.Runtime = RuntimesOf(info.Nodes)
	if i := slices.IndexFunc(nodes, IsControlPlane); i >= 0 {
		info.Kubernetes = cmp.Or(info.Nodes[i].Kubernetes, info.Kubernetes)
	}
	for _, n := range nodes {
		if n.Created.Before(info.Created) {
			info.Created = n.Created
		}
	}
	state, _, err := m.StateOf(ctx, nodes)
	if err != nil {
		return info, err
	}
	info.Status = string(statusOf(state, nodes))
	return info, nil
}

// Nodes lists the machines of a cluster, the load balancer included, with the
// container runtimes that they were made with; of every cluster when name is "".
func (m *Manager) Nodes(ctx context.Context, name string) ([]NodeInfo, error) {
	nodes, err := m.Existing(ctx, name)
	if err != nil {
		return nil, err
	}
	infos := make([]NodeInfo, 0, len(nodes))
	for _, n := range nodes {
		infos = append(infos, Describe(n))
	}
	return infos, nil
}

// Existing are the machines of a cluster, which must exist; of all when name is "".
func (m *Manager) Existing(ctx context.Context, name string) ([]provider.Node, error) {
	nodes, err := m.Machines(ctx, name)
	if err != nil {
		return nil, err
	}
	if name != "" && len(nodes) == 0 {
		return nil, m.NoSuchCluster(ctx, name)
	}
	return nodes, nil
}

// Describe is what a machine's labels say of it.
func Describe(n provider.Node) NodeInfo {
	info := NodeInfo{
		Cluster: n.Labels[nodespec.LabelCluster], Name: n.Name, Role: n.Labels[nodespec.LabelRole],
		State: string(n.State), Image: n.Image, Addresses: []string{},
	}
	if !IsLoadBalancer(n) {
		info.Kubernetes = n.Labels[nodespec.LabelKubernetes]
	}
	if runtime, err := FirstRuntimeOf(n); err == nil && !IsLoadBalancer(n) {
		info.Runtime = runtime.Name
	}
	for _, a := range n.Addrs {
		info.Addresses = append(info.Addresses, a.String())
	}
	return info
}

// NotFoundError is a cluster or node that does not exist.
type NotFoundError struct {
	Kind, Name string
	Known      []string // what there is of that kind
}

func (e *NotFoundError) Error() string {
	if e.Name == "" {
		return "there is no " + e.Kind
	}
	return fmt.Sprintf("no %s %q", e.Kind, e.Name)
}

// Hint lists what there is.
func (e *NotFoundError) Hint() string {
	if len(e.Known) == 0 {
		return "make a cluster with: kluster create"
	}
	return fmt.Sprintf("there is: %s", strings.Join(e.Known, ", "))
}

// ExitCode is that of bad input.
func (e *NotFoundError) ExitCode() int { return 2 }

// NoSuchCluster is the error of a cluster that is not there, which names those that are.
func (m *Manager) NoSuchCluster(ctx context.Context, name string) error {
	known, err := m.Names(ctx)
	if err != nil {
		return err
	}
	return &NotFoundError{Kind: "cluster", Name: name, Known: known}
}
