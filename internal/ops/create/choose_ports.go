package create

import (
	"context"
	"slices"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// removeNode removes the named node and its volumes.
func removeNode(ctx context.Context, b *provision.Batch, name string) error {
	return b.Provider.Remove(ctx, provider.Selector{nodespec.LabelCreation: b.ID, nodespec.LabelNode: name})
}

// moveLoadBalancer recreates the load balancer with new host ports. Removing the old container
// frees the cluster name, so the call fails if another process takes the name meanwhile.
func moveLoadBalancer(ctx context.Context, b *provision.Placed) error {
	if err := removeNode(ctx, b.Batch, b.Balancer()); err != nil {
		return err
	}
	delete(b.Nodes, b.Balancer())
	return createLoadBalancer(ctx, b)
}

// choosesBalancerPort reports whether the user left any load balancer host port unspecified.
func choosesBalancerPort(cfg *clusterconfig.Cluster) bool {
	return cfg.Networking.APIServerPort == 0 && !publishesOnNode(cfg) || hasChosenPort(cfg.Networking.LoadBalancerPorts)
}

// hasChosenPort reports whether any mapping leaves its host port for kluster to pick.
func hasChosenPort(mappings []clusterconfig.PortMapping) bool {
	return slices.ContainsFunc(mappings, func(m clusterconfig.PortMapping) bool { return m.HostPort == 0 })
}

// choosePort returns the API server's port mapping, with a free host port if the user set none.
// kluster picks the port itself, because one assigned by the container engine changes on restart.
func choosePort(ctx context.Context, env *cluster.Env, cfg *clusterconfig.Cluster, at int) (provider.Port, error) {
	p := provider.Port{
		NodePort: at, Protocol: "tcp",
		HostAddr: cfg.Networking.APIServerAddress, HostPort: cfg.Networking.APIServerPort,
	}
	var err error
	if p.HostPort == 0 {
		p.HostPort, err = hostcheck.FreePort(ctx, env.Provider, p.HostAddr)
	}
	return p, err
}

// balancerPorts returns the ports that the load balancer publishes for LoadBalancer Services and
// for the API.
func balancerPorts(ctx context.Context, env *cluster.Env, cfg *clusterconfig.Cluster) ([]provider.Port, error) {
	ports, err := hostcheck.HostPorts(ctx, env.Provider, cfg.Networking.LoadBalancerPorts)
	for i := range ports {
		ports[i].NodePort = nodespec.FirstServicePort + i
	}
	if err != nil || publishesOnNode(cfg) {
		return ports, err
	}
	api, err := choosePort(ctx, env, cfg, cfg.Naming.APIPort())
	return append(ports, api), err
}
