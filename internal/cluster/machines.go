package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Names lists the clusters of which there is anything, sorted.
func (m *Manager) Names(ctx context.Context) ([]string, error) {
	return m.ValuesOf(ctx, provider.Selector{nodespec.LabelCluster: ""}, nodespec.LabelCluster)
}

// ValuesOf are those that a label has on machines and networks, sorted and each once.
func (m *Manager) ValuesOf(ctx context.Context, sel provider.Selector, label string) ([]string, error) {
	nodes, err := m.Provider.Nodes(ctx, sel)
	if err != nil {
		return nil, err
	}
	nets, err := m.Provider.Networks(ctx, sel)
	if err != nil {
		return nil, err
	}
	values := map[string]bool{}
	for _, n := range nodes {
		values[n.Labels[label]] = true
	}
	for _, n := range nets {
		values[n.Labels[label]] = true
	}
	delete(values, "") // a selector would take it for any
	return slices.Sorted(maps.Keys(values)), nil
}

func isFault(n provider.Node) bool {
	return n.Labels[nodespec.LabelRole] == string(nodespec.RoleFault)
}

// IsLoadBalancer reports whether a machine is a load balancer.
func IsLoadBalancer(n provider.Node) bool {
	return n.Labels[nodespec.LabelRole] == string(nodespec.RoleLoadBalancer)
}

// NodeNames are the names of machines.
func NodeNames(nodes []provider.Node) []string {
	var names []string
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	return names
}

// IsPort reports whether a machine only leads a port to a cluster.
func IsPort(n provider.Node) bool {
	return n.Labels[nodespec.LabelRole] == string(nodespec.RolePort)
}

// PortLabel holds the ID of the change that has made a machine for a port.
const PortLabel = "io.kluster.port"

// PortMachines are those that lead further ports to a cluster. One that never ran is what
// an add that was killed has left.
func (m *Manager) PortMachines(ctx context.Context, cluster string) ([]provider.Node, error) {
	nodes, err := m.Provider.Nodes(ctx, provider.Selector{nodespec.LabelCluster: cluster, PortLabel: ""})
	return slices.DeleteFunc(nodes, func(n provider.Node) bool { return n.State == provider.StateCreated }), err
}

// IsRegistry reports whether a machine is the registry of a cluster.
func IsRegistry(n provider.Node) bool {
	return n.Labels[nodespec.LabelRole] == string(nodespec.RoleRegistry)
}

// RunsContainers reports whether pods can run on a machine now.
func RunsContainers(n provider.Node) bool {
	return !IsLoadBalancer(n) && !IsRegistry(n) && n.State == provider.StateRunning
}

// Machines are a cluster's nodes and its load balancer: not its registry, its lock, the
// records of faults and what leads further ports to it.
func (m *Manager) Machines(ctx context.Context, cluster string) ([]provider.Node, error) {
	nodes, err := m.Provider.Nodes(ctx, provider.Selector{nodespec.LabelCluster: cluster})
	return slices.DeleteFunc(nodes, func(n provider.Node) bool { return !isMachine(n) }), err
}

func isMachine(n provider.Node) bool {
	return !IsRegistry(n) && !isLock(n) && !isFault(n) && !IsPort(n)
}

// MachinesOf are the machines of a cluster that must exist, with its facts as they are now.
func (m *Manager) MachinesOf(ctx context.Context, cluster string) ([]provider.Node, Facts, error) {
	nodes, err := m.Machines(ctx, cluster)
	if err != nil {
		return nil, Facts{}, err
	}
	if len(nodes) == 0 {
		return nil, Facts{}, m.NoSuchCluster(ctx, cluster)
	}
	f, err := FactsOf(nodes)
	// An upgrade changes no label, and begins with the first control plane.
	if i := slices.IndexFunc(nodes, IsControlPlane); i >= 0 {
		f.Kubernetes = cmp.Or(m.versionOf(ctx, nodes[i]), f.Kubernetes)
	}
	return nodes, f, err
}

// IsControlPlane reports whether a machine is one.
func IsControlPlane(n provider.Node) bool {
	return n.Labels[nodespec.LabelRole] == string(nodespec.RoleControlPlane)
}

// Unstoppable says why a machine cannot be stopped or killed, nil if it can.
func Unstoppable(p provider.Provider, n provider.Node) error {
	return cmp.Or(provider.Lacks(p.Abilities().Stopper), n.Stoppable())
}

// Unpausable says why a machine cannot be paused, nil if it can.
func Unpausable(p provider.Provider, _ provider.Node) error {
	return provider.Lacks(p.Abilities().Pauser)
}

// ServiceError refuses to take down a load balancer that is the host cluster's.
func ServiceError(n provider.Node) error {
	return provider.Unable(n.Name + " is a Service of the host cluster, which has no process to stop")
}
