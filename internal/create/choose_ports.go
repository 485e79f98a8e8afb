package create

import (
	"context"
	"slices"

	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/provider"
)

// removeNode returns a function that removes the named node and its volumes.
func (c *creation) removeNode(name string) func(context.Context) error {
	return func(ctx context.Context) error {
		return c.Provider.Remove(ctx, provider.Selector{nodespec.LabelCreation: c.ID, nodespec.LabelNode: name})
	}
}

// moveLoadBalancer recreates the load balancer with new host ports. Removing the old container
// frees the cluster name, so the call fails if another process takes the name meanwhile.
func (c *creation) moveLoadBalancer(ctx context.Context) error {
	if err := c.removeNode(c.Balancer())(ctx); err != nil {
		return err
	}
	delete(c.Nodes, c.Balancer())
	return c.createLoadBalancer(ctx)
}

// choosesBalancerPort reports whether the user left any load balancer host port unspecified.
func (c *creation) choosesBalancerPort() bool {
	return c.Cfg.Networking.APIServerPort == 0 && !c.publishesOnNode || hasChosenPort(c.Cfg.Networking.LoadBalancerPorts)
}

// hasChosenPort reports whether any mapping leaves its host port for kluster to pick.
func hasChosenPort(mappings []clusterconfig.PortMapping) bool {
	return slices.ContainsFunc(mappings, func(m clusterconfig.PortMapping) bool { return m.HostPort == 0 })
}

// choosePort returns the API server's port mapping, with a free host port if the user set none.
// kluster picks the port itself, because one assigned by the container engine changes on restart.
func (c *creation) choosePort(ctx context.Context, at int) (provider.Port, error) {
	p := provider.Port{
		NodePort: at, Protocol: "tcp",
		HostAddr: c.Cfg.Networking.APIServerAddress, HostPort: c.Cfg.Networking.APIServerPort,
	}
	var err error
	if p.HostPort == 0 {
		p.HostPort, err = hostcheck.FreePort(ctx, c.Provider, p.HostAddr)
	}
	return p, err
}

// balancerPorts returns the ports that the load balancer publishes for LoadBalancer Services and
// for the API.
func (c *creation) balancerPorts(ctx context.Context) ([]provider.Port, error) {
	ports, err := hostcheck.HostPorts(ctx, c.Provider, c.Cfg.Networking.LoadBalancerPorts)
	for i := range ports {
		ports[i].NodePort = nodespec.FirstServicePort + i
	}
	if err != nil || c.publishesOnNode {
		return ports, err
	}
	api, err := c.choosePort(ctx, c.Cfg.Naming.APIPort())
	return append(ports, api), err
}
