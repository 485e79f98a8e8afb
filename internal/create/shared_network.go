package create

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/addrplan"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// reserveSubnets picks the cluster's subnets if its network is shared with other clusters. The
// reserve callback claims them by creating the load balancer container with the subnets in a label.
// If another cluster claimed the same subnet concurrently, reserveSubnets picks again.
func (c *creation) reserveSubnets(ctx context.Context, reserve func(context.Context) error) error {
	if c.Cfg.SharedNetwork == "" {
		return reserve(ctx)
	}
	net, err := c.sharedNetwork(ctx)
	if err != nil {
		return err
	}
	for try := 0; ; try++ {
		taken, err := c.subnetsOfOthers(ctx)
		if err != nil {
			return err
		}
		if c.Facts.Subnets, err = c.chooseSubnets(net, taken, fmt.Sprint(c.ID, try)); err != nil {
			return err
		}
		if err := reserve(ctx); err != nil {
			return err
		}
		taken, err = c.subnetsOfOthers(ctx)
		clash := func(p netip.Prefix) bool { return addrplan.OverlapsAny(p, taken) }
		if err != nil || !slices.ContainsFunc(c.Facts.Subnets, clash) {
			return err
		}
		if err := c.removeNode(c.Balancer())(ctx); err != nil {
			return err
		}
		delete(c.Nodes, c.Balancer())
	}
}

// subnetsOfOthers returns the subnets that other clusters use within the shared network.
func (c *creation) subnetsOfOthers(ctx context.Context) ([]netip.Prefix, error) {
	nodes, err := c.Provider.Nodes(ctx, provider.Selector{nodespec.LabelCluster: ""})
	if err != nil {
		return nil, err
	}
	var taken []netip.Prefix
	for _, n := range nodes {
		f, err := cluster.FactsOf([]provider.Node{n})
		if err == nil && f.Network == c.Cfg.SharedNetwork && n.Labels[nodespec.LabelCreation] != c.ID {
			taken = append(taken, f.Subnets...)
		}
	}
	return taken, nil
}

// chooseSubnets picks a free subnet of the shared network for each IP family that the cluster
// needs, primary family first.
func (c *creation) chooseSubnets(net provider.Network, taken []netip.Prefix, seed string) ([]netip.Prefix, error) {
	var v4, v6 netip.Prefix
	for _, p := range net.Subnets {
		for part := range addrplan.Parts(p, seed) {
			if addrplan.OverlapsAny(part, taken) {
				continue
			}
			if part.Addr().Is6() {
				v6 = part
			} else {
				v4 = part
			}
			break
		}
	}
	parts := c.withFamilies(v4, v6)
	if slices.Contains(parts, netip.Prefix{}) {
		return nil, cluster.PreconditionError(fmt.Errorf("network %s (%s) has no free subnet for IP family %s", net.Name, addrplan.Joined(net.Subnets), c.Cfg.Networking.IPFamily),
			"delete clusters on the network, or remove the network once it is unused so that kluster recreates it")
	}
	return parts, nil
}

// sharedNetwork finds or creates the shared network. It belongs to no cluster, so kluster never
// removes it.
func (c *creation) sharedNetwork(ctx context.Context) (provider.Network, error) {
	for {
		nets, err := c.Provider.Networks(ctx, nil)
		if err != nil {
			return provider.Network{}, err
		}
		if i := slices.IndexFunc(nets, func(n provider.Network) bool { return n.Name == c.Cfg.SharedNetwork }); i >= 0 {
			return nets[i], nil
		}
		net, err := c.createSharedNetwork(ctx)
		if !errors.Is(err, provider.ErrNameTaken) { // ErrNameTaken means that another process has just created the network
			return net, err
		}
	}
}

func (c *creation) createSharedNetwork(ctx context.Context) (provider.Network, error) {
	taken, err := c.takenPrefixes(ctx)
	if err != nil {
		return provider.Network{}, err
	}
	for p := range addrplan.SharedCandidates(c.host.AddressPools, taken) {
		// Vary the IPv6 subnet too: another engine on this host may have a network of the same name.
		v6 := addrplan.Subnet6(c.Cfg.SharedNetwork + p.String())
		net, err := c.trySharedNetwork(ctx, p, v6)
		if err != nil && !errors.Is(err, provider.ErrSubnetTaken) && !errors.Is(err, provider.ErrNameTaken) {
			net, err = c.trySharedNetwork(ctx, p) // the host may not support IPv6
		}
		if !errors.Is(err, provider.ErrSubnetTaken) {
			return net, err
		}
	}
	return provider.Network{}, fmt.Errorf("no free subnet for network %s: %w", c.Cfg.SharedNetwork, provider.ErrSubnetTaken)
}

func (c *creation) trySharedNetwork(ctx context.Context, subnets ...netip.Prefix) (provider.Network, error) {
	return c.Provider.CreateNetwork(ctx, provider.NetworkSpec{Name: c.Cfg.SharedNetwork, Subnets: subnets, Dynamic: xslices.Map(subnets, addrplan.SharedDynamic)})
}
