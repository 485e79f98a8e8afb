package create

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/addrplan"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// reserveName claims the cluster name by creating the load balancer's container without starting
// it. Container names are unique, so if two processes create the same cluster concurrently, one
// fails here and has nothing to clean up.
func (c *creation) reserveName(ctx context.Context, imaged *provision.Imaged, site *site) (*provision.Placed, error) {
	cfg := imaged.Cfg
	return steps.Get(ctx, imaged.Reporter, "name", "", func(ctx context.Context, _ status.Step) (*provision.Placed, error) {
		unpacked, err := nameUnpacked(ctx, imaged, c.opt.From)
		if err != nil {
			return nil, err
		}
		b := provision.NewPlaced(imaged, cluster.Facts{
			Naming: cfg.Naming, Network: cfg.SharedNetwork,
			Kubernetes: cfg.KubernetesVersion, Runtime: cfg.Runtime, Ephemeral: cfg.Ephemeral, Hardened: cfg.Hardened, Privileged: cfg.Privileged,
			CNI: cfg.Networking.CNI, APIBalancer: cfg.Networking.APIBalancer, Kubeconfig: site.kubeconfig, Unpacked: unpacked,
		})
		c.undo.facts = b.Facts
		err = reserveSubnets(ctx, b, site, func(ctx context.Context) error {
			c.undo.created = true // the container may be created even if the call is interrupted
			return createLoadBalancer(ctx, b)
		})
		if errors.Is(err, provider.ErrNameTaken) {
			c.undo.created = false
			return nil, clusterstate.LostName(ctx, b.Env, cfg.Name, err)
		}
		return b, err
	})
}

// publishesOnNode reports whether the host's API port maps directly to the single control plane node.
func publishesOnNode(cfg *clusterconfig.Cluster) bool {
	return cfg.Naming.PublishesOnNode(len(nodesWith(cfg, nodespec.RoleControlPlane)))
}

// createLoadBalancer chooses the load balancer's host ports and creates its container.
func createLoadBalancer(ctx context.Context, b *provision.Placed) error {
	ports, err := balancerPorts(ctx, b.Env, b.Cfg)
	if err != nil {
		return err
	}
	labels := b.LabelsFor(b.Balancer(), nodespec.RoleLoadBalancer, b.Facts)
	holder, err := clusterlock.HolderLabels()
	if err != nil {
		return err
	}
	maps.Copy(labels, holder)
	if !publishesOnNode(b.Cfg) { // tools use kind's labels to find the container with the API port
		maps.Copy(labels, b.Cfg.Naming.Labels(b.Cfg.Name, nodespec.RoleLoadBalancer))
	}
	spec := apiservers.BalancerSpec(labels, b.Facts.NetworkOf(b.Cfg.Name), b.Image[b.Cfg.Nodes[0].Name], ports)
	spec.Aliases = []string{cluster.APIHost(b.Cfg.Name)}
	lb, err := b.CreateNode(ctx, spec)
	if err != nil {
		return err
	}
	b.Nodes[lb.Name] = lb
	return nil
}

// createNetwork creates the cluster's network and assigns each node a static address.
func (c *creation) createNetwork(ctx context.Context, b *provision.Placed, site *site) error {
	return c.do(ctx, "network", "", func(ctx context.Context, _ status.Step) error {
		if b.Cfg.SharedNetwork == "" {
			net, err := allocateNetwork(ctx, b.Batch, site)
			if err != nil {
				return err
			}
			b.Facts.Subnets = net.Subnets
		}
		assignAddrs(b)
		return cluster.JoinNetwork(ctx, b.Provider, b.Facts.NetworkOf(b.Cfg.Name), site.access)
	})
}

func assignAddrs(b *provision.Placed) {
	for i, n := range b.Cfg.Nodes {
		for _, p := range b.Facts.Subnets {
			b.Addrs[n.Name] = append(b.Addrs[n.Name], addrplan.NodeAddr(p, i))
		}
	}
}

func allocateNetwork(ctx context.Context, b *provision.Batch, site *site) (provider.Network, error) {
	if want := b.Cfg.Networking.NodeSubnets; len(want) > 0 {
		return tryNetwork(ctx, b, want)
	}
	taken, err := takenPrefixes(ctx, b.Env, b.Cfg, site)
	if err != nil {
		return provider.Network{}, err
	}
	for p := range addrplan.Candidates(site.host.AddressPools, taken) {
		net, err := tryNetwork(ctx, b, withFamilies(b.Cfg, p, addrplan.Subnet6(b.ID)))
		// If another process has just taken the subnet, try the next one.
		if !errors.Is(err, provider.ErrSubnetTaken) {
			return net, err
		}
	}
	return provider.Network{}, fmt.Errorf("no free subnet in %s: %w", addrplan.Joined(append(slices.Clone(site.host.AddressPools), addrplan.SubnetPool)), provider.ErrSubnetTaken)
}

// withFamilies returns the subnets for the cluster's IP families, primary family first. An IPv6
// network also gets an IPv4 subnet, which Docker requires before version 27.
func withFamilies(cfg *clusterconfig.Cluster, v4, v6 netip.Prefix) []netip.Prefix {
	switch cfg.Networking.IPFamily {
	case "ipv6":
		return []netip.Prefix{v6, v4}
	case "dual":
		if cfg.Networking.PodSubnets[0].Addr().Is6() {
			return []netip.Prefix{v6, v4}
		}
		return []netip.Prefix{v4, v6}
	default:
		return []netip.Prefix{v4}
	}
}

func tryNetwork(ctx context.Context, b *provision.Batch, subnets []netip.Prefix) (provider.Network, error) {
	net, err := b.Provider.CreateNetwork(ctx, provider.NetworkSpec{Name: b.Cfg.Name, Labels: b.Labels, Subnets: subnets, Dynamic: xslices.Map(subnets, addrplan.DynamicRange)})
	net.Subnets = subnets
	return net, err
}

// takenPrefixes returns the prefixes that an automatically chosen subnet must not overlap: the
// host's and the engine's networks, and the cluster's pod and Service subnets.
func takenPrefixes(ctx context.Context, env *cluster.Env, cfg *clusterconfig.Cluster, site *site) ([]netip.Prefix, error) {
	host, err := addrplan.HostPrefixes()
	if err != nil {
		return nil, err
	}
	own, err := ownPrefixes(ctx, env, cfg, site)
	return append(host, own...), err
}

// ownPrefixes returns the CIDRs that no node subnet may overlap: the pod and Service subnets, and
// the networks of the container engine or host cluster.
func ownPrefixes(ctx context.Context, env *cluster.Env, cfg *clusterconfig.Cluster, site *site) ([]netip.Prefix, error) {
	taken := slices.Concat(cfg.Networking.PodSubnets, cfg.Networking.ServiceSubnets, site.hostRanges)
	if env.HostCluster() != nil {
		return taken, nil // networks in a host cluster are isolated from each other
	}
	nets, err := env.Provider.Networks(ctx, nil)
	if err != nil {
		return nil, err
	}
	for _, n := range nets {
		taken = append(taken, n.Subnets...)
	}
	return taken, nil
}
