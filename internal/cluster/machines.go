package cluster

import (
	"context"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Names returns the sorted names of all clusters that have a container or a network.
func Names(ctx context.Context, env *Env) ([]string, error) {
	return ValuesOf(ctx, env, provider.Selector{nodespec.LabelCluster: ""}, nodespec.LabelCluster)
}

// ValuesOf returns the distinct values of a label, sorted. It looks at the containers and networks
// that match sel.
func ValuesOf(ctx context.Context, env *Env, sel provider.Selector, label string) ([]string, error) {
	nodes, err := env.Select(ctx, sel)
	if err != nil {
		return nil, err
	}
	nets, err := env.Provider.Networks(ctx, sel)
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

// PortLabel marks a container that forwards a host port. Its value is unique to the command that
// created the container.
const PortLabel = "io.kluster.port"

// PortMachines returns the containers that forward additional host ports to a cluster. It omits
// containers that never ran, because those were left behind by a killed command.
func PortMachines(ctx context.Context, env *Env, cluster string) ([]Node, error) {
	nodes, err := env.Select(ctx, provider.Selector{nodespec.LabelCluster: cluster, PortLabel: ""})
	return slices.DeleteFunc(nodes, func(n Node) bool { return n.State == provider.StateCreated }), err
}

// Machines returns a cluster's nodes and load balancer. It omits the auxiliary containers for the
// registry, the cluster lock, injected faults and host port forwarding. If cluster is empty, it returns the
// machines of all clusters.
func Machines(ctx context.Context, env *Env, cluster string) ([]Node, error) {
	nodes, err := env.Select(ctx, provider.Selector{nodespec.LabelCluster: cluster})
	return xslices.Filter(nodes, Node.IsMachine), err
}

// ServiceError returns the error for an attempt to stop the load balancer when nodes run as pods.
// That load balancer is a Service in the host cluster, so it has no process to stop.
func ServiceError(n Node) error {
	return provider.Unable(n.Name + " is a Service in the host cluster and has no process to stop")
}

// LabelsOfCreate returns n's cluster name, creation ID and creator labels. Machines added later get
// the same labels, so that deleting the cluster removes them too.
func LabelsOfCreate(n Node) map[string]string {
	labels := map[string]string{}
	for _, name := range []string{nodespec.LabelCluster, nodespec.LabelCreation, nodespec.LabelCreator} {
		labels[name] = n.Labels[name]
	}
	return labels
}
