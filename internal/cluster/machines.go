package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Names returns the sorted names of all clusters that have a container or a network.
func Names(ctx context.Context, p provider.Provider) ([]string, error) {
	return ValuesOf(ctx, p, provider.Selector{nodespec.LabelCluster: ""}, nodespec.LabelCluster)
}

// ValuesOf returns the distinct values of a label, sorted. It looks at the containers and networks
// that match sel.
func ValuesOf(ctx context.Context, p provider.Provider, sel provider.Selector, label string) ([]string, error) {
	nodes, err := p.Nodes(ctx, sel)
	if err != nil {
		return nil, err
	}
	nets, err := p.Networks(ctx, sel)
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
	delete(values, "") // an empty selector value would match everything
	return slices.Sorted(maps.Keys(values)), nil
}

func hasRole(n provider.Node, role nodespec.Role) bool {
	return n.Labels[nodespec.LabelRole] == string(role)
}

func isFault(n provider.Node) bool { return hasRole(n, nodespec.RoleFault) }

// IsLock reports whether a container is the lock of a cluster.
func IsLock(n provider.Node) bool { return hasRole(n, nodespec.RoleLock) }

// IsRunning reports whether a machine is running.
func IsRunning(n provider.Node) bool { return n.State == provider.StateRunning }

// IsLoadBalancer reports whether a machine is a load balancer.
func IsLoadBalancer(n provider.Node) bool { return hasRole(n, nodespec.RoleLoadBalancer) }

// NodeNames returns the names of nodes.
func NodeNames(nodes []provider.Node) []string {
	return xslices.Map(nodes, func(n provider.Node) string { return n.Name })
}

// IsPort reports whether n is a container that only forwards a host port to a cluster.
func IsPort(n provider.Node) bool { return hasRole(n, nodespec.RolePort) }

// PortLabel marks a container that forwards a host port. Its value is unique to the command that
// created the container.
const PortLabel = "io.kluster.port"

// PortMachines returns the containers that forward additional host ports to a cluster. It omits
// containers that never ran, because those were left behind by a killed command.
func PortMachines(ctx context.Context, p provider.Provider, cluster string) ([]provider.Node, error) {
	nodes, err := p.Nodes(ctx, provider.Selector{nodespec.LabelCluster: cluster, PortLabel: ""})
	return slices.DeleteFunc(nodes, func(n provider.Node) bool { return n.State == provider.StateCreated }), err
}

// IsRegistry reports whether a machine is a cluster's registry.
func IsRegistry(n provider.Node) bool { return hasRole(n, nodespec.RoleRegistry) }

// RunsContainers reports whether pods can run on a machine now.
func RunsContainers(n provider.Node) bool {
	return !IsLoadBalancer(n) && !IsRegistry(n) && n.State == provider.StateRunning
}

// Machines returns a cluster's nodes and load balancer. It omits the auxiliary containers for the
// registry, the cluster lock, injected faults and host port forwarding.
func Machines(ctx context.Context, p provider.Provider, cluster string) ([]provider.Node, error) {
	nodes, err := p.Nodes(ctx, provider.Selector{nodespec.LabelCluster: cluster})
	return xslices.Filter(nodes, IsMachine), err
}

// IsMachine reports whether a container is a node or a load balancer.
func IsMachine(n provider.Node) bool {
	return !IsRegistry(n) && !IsLock(n) && !isFault(n) && !IsPort(n)
}

// MachinesOf returns a cluster's nodes, load balancer and current settings. It returns a
// *NotFoundError if the cluster does not exist.
func MachinesOf(ctx context.Context, p provider.Provider, cluster string) ([]provider.Node, Facts, error) {
	nodes, err := Machines(ctx, p, cluster)
	if err != nil {
		return nil, Facts{}, err
	}
	if len(nodes) == 0 {
		return nil, Facts{}, NoSuchCluster(ctx, p, cluster)
	}
	f, err := FactsOf(nodes)
	// Labels are immutable, so the version in the label is stale after an upgrade. Read the version
	// from the first control plane instead, because that node is upgraded first.
	if i := slices.IndexFunc(nodes, IsControlPlane); i >= 0 {
		f.Kubernetes = cmp.Or(versionOf(ctx, p, nodes[i]), f.Kubernetes)
	}
	return nodes, f, err
}

// IsControlPlane reports whether a machine is a control plane node.
func IsControlPlane(n provider.Node) bool { return hasRole(n, nodespec.RoleControlPlane) }

// Unstoppable returns the reason why a machine cannot be stopped or killed, or nil if it can.
func Unstoppable(p provider.Provider, n provider.Node) error {
	if err := provider.Lacks(p.Abilities().Stopper); err != nil {
		return err
	}
	return n.Stoppable()
}

// Unpausable returns the reason why a machine cannot be paused, or nil if it can.
func Unpausable(p provider.Provider, _ provider.Node) error {
	return provider.Lacks(p.Abilities().Pauser)
}

// ServiceError returns the error for an attempt to stop the load balancer when nodes run as pods.
// That load balancer is a Service in the host cluster, so it has no process to stop.
func ServiceError(n provider.Node) error {
	return provider.Unable(n.Name + " is a Service in the host cluster and has no process to stop")
}

// LabelsOfCreate returns n's cluster name, creation ID and creator labels. Machines added later get
// the same labels, so that deleting the cluster removes them too.
func LabelsOfCreate(n provider.Node) map[string]string {
	labels := map[string]string{}
	for _, name := range []string{nodespec.LabelCluster, nodespec.LabelCreation, nodespec.LabelCreator} {
		labels[name] = n.Labels[name]
	}
	return labels
}
