package create

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/addrplan"
	"github.com/kluster-project/kluster/internal/cluster/apiaccess"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// reserveName claims the cluster name by creating the load balancer's container without starting
// it. Container names are unique, so if two processes create the same cluster concurrently, one
// fails here and has nothing to clean up.
func (c *creation) reserveName(ctx context.Context) error {
	unpacked, err := c.nameUnpacked(ctx)
	if err != nil {
		return err
	}
	c.Facts = cluster.Facts{
		Naming: c.Cfg.Naming, Network: c.Cfg.SharedNetwork,
		Kubernetes: c.Cfg.KubernetesVersion, Runtime: c.Cfg.Runtime, Ephemeral: c.Cfg.Ephemeral, Hardened: c.Cfg.Hardened, Privileged: c.Cfg.Privileged,
		CNI: c.Cfg.Networking.CNI, APIBalancer: c.Cfg.Networking.APIBalancer, Kubeconfig: c.kubeconfig, Unpacked: unpacked,
	}
	c.publishesOnNode = c.Cfg.Naming.PublishesOnNode(len(c.nodesWith(nodespec.RoleControlPlane)))
	err = c.reserveSubnets(ctx, c.createLoadBalancer)
	if errors.Is(err, provider.ErrNameTaken) {
		c.created = false
		return clusterstate.LostName(ctx, c.Provider, c.Cfg.Name, err)
	}
	return err
}

// createLoadBalancer chooses the load balancer's host ports and creates its container.
func (c *creation) createLoadBalancer(ctx context.Context) error {
	ports, err := c.balancerPorts(ctx)
	if err != nil {
		return err
	}
	labels := c.LabelsFor(c.Balancer(), nodespec.RoleLoadBalancer, c.Facts)
	holder, err := clusterlock.HolderLabels()
	if err != nil {
		return err
	}
	maps.Copy(labels, holder)
	if !c.publishesOnNode { // tools use kind's labels to find the container with the API port
		maps.Copy(labels, c.Cfg.Naming.Labels(c.Cfg.Name, nodespec.RoleLoadBalancer))
	}
	// Set the flag first, because the container may be created even if the call is interrupted.
	c.created = true
	lb, err := c.Provider.CreateNode(ctx, apiservers.BalancerSpec(labels, c.Facts.NetworkOf(c.Cfg.Name), c.Image[c.Cfg.Nodes[0].Name], ports))
	if err != nil {
		return err
	}
	c.Nodes[lb.Name] = lb
	return nil
}

// createNetwork creates the cluster's network and assigns each node a static address.
func (c *creation) createNetwork(ctx context.Context) error {
	if c.Cfg.SharedNetwork == "" {
		net, err := c.allocateNetwork(ctx)
		if err != nil {
			return err
		}
		c.Facts.Subnets = net.Subnets
	}
	c.assignAddrs()
	return apiaccess.JoinNetwork(ctx, c.Provider, c.Facts.NetworkOf(c.Cfg.Name), c.access)
}

func (c *creation) assignAddrs() {
	for i, n := range c.Cfg.Nodes {
		for _, p := range c.Facts.Subnets {
			c.Addrs[n.Name] = append(c.Addrs[n.Name], addrplan.NodeAddr(p, i))
		}
	}
}

func (c *creation) allocateNetwork(ctx context.Context) (provider.Network, error) {
	if want := c.Cfg.Networking.NodeSubnets; len(want) > 0 {
		return c.tryNetwork(ctx, want)
	}
	taken, err := c.takenPrefixes(ctx)
	if err != nil {
		return provider.Network{}, err
	}
	for p := range addrplan.Candidates(c.host.AddressPools, taken) {
		net, err := c.tryNetwork(ctx, c.withFamilies(p, addrplan.Subnet6(c.ID)))
		// If another process has just taken the subnet, try the next one.
		if !errors.Is(err, provider.ErrSubnetTaken) {
			return net, err
		}
	}
	return provider.Network{}, fmt.Errorf("no free subnet in %s: %w", addrplan.Joined(append(slices.Clone(c.host.AddressPools), addrplan.SubnetPool)), provider.ErrSubnetTaken)
}

// withFamilies returns the subnets for the cluster's IP families, primary family first. An IPv6
// network also gets an IPv4 subnet, which Docker requires before version 27.
func (c *creation) withFamilies(v4, v6 netip.Prefix) []netip.Prefix {
	switch c.Cfg.Networking.IPFamily {
	case "ipv6":
		return []netip.Prefix{v6, v4}
	case "dual":
		if c.Cfg.Networking.PodSubnets[0].Addr().Is6() {
			return []netip.Prefix{v6, v4}
		}
		return []netip.Prefix{v4, v6}
	default:
		return []netip.Prefix{v4}
	}
}

func (c *creation) tryNetwork(ctx context.Context, subnets []netip.Prefix) (provider.Network, error) {
	net, err := c.Provider.CreateNetwork(ctx, provider.NetworkSpec{Name: c.Cfg.Name, Labels: c.Labels, Subnets: subnets, Dynamic: xslices.Map(subnets, addrplan.DynamicRange)})
	net.Subnets = subnets
	return net, err
}

// takenPrefixes returns the prefixes that an automatically chosen subnet must not overlap: the
// host's and the engine's networks, and the cluster's pod and Service subnets.
func (c *creation) takenPrefixes(ctx context.Context) ([]netip.Prefix, error) {
	host, err := addrplan.HostPrefixes()
	if err != nil {
		return nil, err
	}
	own, err := c.ownPrefixes(ctx)
	return append(host, own...), err
}

// ownPrefixes returns the CIDRs that no node subnet may overlap: the pod and Service subnets, and
// the networks of the container engine or host cluster.
func (c *creation) ownPrefixes(ctx context.Context) ([]netip.Prefix, error) {
	taken := slices.Concat(c.Cfg.Networking.PodSubnets, c.Cfg.Networking.ServiceSubnets, c.hostRanges)
	if c.HostCluster() != nil {
		return taken, nil // networks in a host cluster are isolated from each other
	}
	nets, err := c.Provider.Networks(ctx, nil)
	if err != nil {
		return nil, err
	}
	for _, n := range nets {
		taken = append(taken, n.Subnets...)
	}
	return taken, nil
}
