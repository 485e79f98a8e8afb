package create

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/addrplan"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// reserveSubnets picks the cluster's subnets if its network is shared with other clusters. The
// reserve callback claims them by creating the load balancer container with the subnets in a label.
// If another cluster claimed the same subnet concurrently, reserveSubnets picks again.
func reserveSubnets(ctx context.Context, b *provision.Placed, site *site, reserve func(context.Context) error) error {
	if b.Cfg.SharedNetwork == "" {
		return reserve(ctx)
	}
	net, err := sharedNetwork(ctx, b.Env, b.Cfg, site)
	if err != nil {
		return err
	}
	for try := 0; ; try++ {
		taken, err := subnetsOfOthers(ctx, b.Batch)
		if err != nil {
			return err
		}
		if b.Facts.Subnets, err = chooseSubnets(b.Cfg, net, taken, fmt.Sprint(b.ID, try)); err != nil {
			return err
		}
		if err := reserve(ctx); err != nil {
			return err
		}
		taken, err = subnetsOfOthers(ctx, b.Batch)
		clash := func(p netip.Prefix) bool { return addrplan.OverlapsAny(p, taken) }
		if err != nil || !slices.ContainsFunc(b.Facts.Subnets, clash) {
			return err
		}
		if err := removeNode(ctx, b.Batch, b.Balancer()); err != nil {
			return err
		}
		delete(b.Nodes, b.Balancer())
	}
}

// subnetsOfOthers returns the subnets that other clusters use within the shared network.
func subnetsOfOthers(ctx context.Context, b *provision.Batch) ([]netip.Prefix, error) {
	nodes, err := b.Select(ctx, provider.Selector{nodespec.LabelCluster: ""})
	if err != nil {
		return nil, err
	}
	var taken []netip.Prefix
	for _, n := range nodes {
		f, err := cluster.FactsOf([]cluster.Node{n})
		if err == nil && f.Network == b.Cfg.SharedNetwork && n.Labels[nodespec.LabelCreation] != b.ID {
			taken = append(taken, f.Subnets...)
		}
	}
	return taken, nil
}

// chooseSubnets picks a free subnet of the shared network for each IP family that the cluster
// needs, primary family first.
func chooseSubnets(cfg *clusterconfig.Cluster, net provider.Network, taken []netip.Prefix, seed string) ([]netip.Prefix, error) {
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
	parts := withFamilies(cfg, v4, v6)
	if slices.Contains(parts, netip.Prefix{}) {
		return nil, cluster.PreconditionError(fmt.Errorf("network %s (%s) has no free subnet for IP family %s", net.Name, addrplan.Joined(net.Subnets), cfg.Networking.IPFamily),
			"delete clusters on the network, or remove the network once it is unused so that kluster recreates it")
	}
	return parts, nil
}

// sharedNetwork finds or creates the shared network. It belongs to no cluster, so kluster never
// removes it.
func sharedNetwork(ctx context.Context, env *cluster.Env, cfg *clusterconfig.Cluster, site *site) (provider.Network, error) {
	for {
		nets, err := env.Provider.Networks(ctx, nil)
		if err != nil {
			return provider.Network{}, err
		}
		if i := slices.IndexFunc(nets, func(n provider.Network) bool { return n.Name == cfg.SharedNetwork }); i >= 0 {
			return nets[i], checkShareable(nets[i])
		}
		net, err := createSharedNetwork(ctx, env, cfg, site)
		if !errors.Is(err, provider.ErrNameTaken) { // ErrNameTaken means that another process has just created the network
			return net, err
		}
	}
}

// checkSharedNetwork checks the shared network, if it exists already.
func checkSharedNetwork(ctx context.Context, b *provision.Batch) error {
	if b.Cfg.SharedNetwork == "" {
		return nil
	}
	nets, err := b.Provider.Networks(ctx, nil)
	if err != nil {
		return err
	}

	net, _ := xslices.Find(nets, func(n provider.Network) bool { return n.Name == b.Cfg.SharedNetwork })
	return checkShareable(net)
}

// checkShareable refuses a cluster's own network, which is deleted with that cluster.
func checkShareable(net provider.Network) error {
	owner := net.Labels[nodespec.LabelCluster]
	if owner == "" {
		return nil
	}
	return cluster.PreconditionError(fmt.Errorf("network %s belongs to cluster %q and cannot be shared", net.Name, owner),
		"create both clusters with another name in --network")
}

func createSharedNetwork(ctx context.Context, env *cluster.Env, cfg *clusterconfig.Cluster, site *site) (provider.Network, error) {
	taken, err := takenPrefixes(ctx, env, cfg, site)
	if err != nil {
		return provider.Network{}, err
	}
	for p := range addrplan.SharedCandidates(site.host.AddressPools, taken) {
		// Vary the IPv6 subnet too: another engine on this host may have a network of the same name.
		v6 := addrplan.Subnet6(cfg.SharedNetwork + p.String())
		net, err := trySharedNetwork(ctx, env, cfg, p, v6)
		if err != nil && !errors.Is(err, provider.ErrSubnetTaken) && !errors.Is(err, provider.ErrNameTaken) {
			net, err = trySharedNetwork(ctx, env, cfg, p) // the host may not support IPv6
		}
		if !errors.Is(err, provider.ErrSubnetTaken) {
			return net, err
		}
	}
	return provider.Network{}, fmt.Errorf("no free subnet for network %s: %w", cfg.SharedNetwork, provider.ErrSubnetTaken)
}

func trySharedNetwork(ctx context.Context, env *cluster.Env, cfg *clusterconfig.Cluster, subnets ...netip.Prefix) (provider.Network, error) {
	return env.Provider.CreateNetwork(ctx, provider.NetworkSpec{Name: cfg.SharedNetwork, Subnets: subnets, Dynamic: xslices.Map(subnets, addrplan.SharedDynamic)})
}
