package cluster

import (
	"context"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Node is a machine of a cluster, in the state that it had when it was listed.
type Node struct {
	provider.Node
	Env *Env
}

// Attach returns the Node for a container or pod of env's provider.
func (env *Env) Attach(n provider.Node) Node { return Node{Node: n, Env: env} }

// Select returns the containers or pods that have the given labels.
func (env *Env) Select(ctx context.Context, sel provider.Selector) ([]Node, error) {
	found, err := env.Provider.Nodes(ctx, sel)
	return xslices.Map(found, env.Attach), err
}

// CreateNode creates a machine, and does not start it.
func (env *Env) CreateNode(ctx context.Context, spec provider.NodeSpec) (Node, error) {
	created, err := env.Provider.CreateNode(ctx, spec)
	return env.Attach(created), err
}

func (n Node) hasRole(role nodespec.Role) bool {
	return n.Labels[nodespec.LabelRole] == string(role)
}

func (n Node) isFault() bool { return n.hasRole(nodespec.RoleFault) }

// IsLock reports whether a container is the lock of a cluster.
func (n Node) IsLock() bool { return n.hasRole(nodespec.RoleLock) }

// IsRunning reports whether a machine is running.
func (n Node) IsRunning() bool { return n.State == provider.StateRunning }

// IsLoadBalancer reports whether a machine is a load balancer.
func (n Node) IsLoadBalancer() bool { return n.hasRole(nodespec.RoleLoadBalancer) }

// IsControlPlane reports whether a machine is a control plane node.
func (n Node) IsControlPlane() bool { return n.hasRole(nodespec.RoleControlPlane) }

// IsPort reports whether n is a container that only forwards a host port to a cluster.
func (n Node) IsPort() bool { return n.hasRole(nodespec.RolePort) }

// IsRegistry reports whether a machine is a cluster's registry.
func (n Node) IsRegistry() bool { return n.hasRole(nodespec.RoleRegistry) }

// RunsContainers reports whether pods can run on a machine now.
func (n Node) RunsContainers() bool {
	return !n.IsLoadBalancer() && !n.IsRegistry() && n.State == provider.StateRunning
}

// IsMachine reports whether a container is a node or a load balancer.
func (n Node) IsMachine() bool {
	return !n.IsRegistry() && !n.IsLock() && !n.isFault() && !n.IsPort()
}

// NodeNames returns the names of nodes.
func NodeNames(nodes []Node) []string {
	return xslices.Map(nodes, func(n Node) string { return n.Name })
}

// Unstoppable returns the reason why a machine cannot be stopped or killed, or nil if it can.
func (n Node) Unstoppable() error {
	if err := provider.Lacks(n.Env.Provider.Abilities().Stopper); err != nil {
		return err
	}
	return n.Stoppable()
}

// Unpausable returns the reason why a machine cannot be paused, or nil if it can.
func (n Node) Unpausable() error {
	return provider.Lacks(n.Env.Provider.Abilities().Pauser)
}
