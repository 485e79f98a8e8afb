package create

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/registry"
	"github.com/kluster-project/kluster/internal/spec/addrplan"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
)

// unsupportedInPods lists the features that are unavailable when nodes run as pods, each with a
// suggested alternative.
var unsupportedInPods = []struct {
	what, instead string
	asked         func(*clusterconfig.Cluster) bool
}{
	{"host mounts", "copy the files in with kluster exec, or add them to the node image", func(c *clusterconfig.Cluster) bool {
		return slices.ContainsFunc(c.Nodes, func(n clusterconfig.Node) bool { return len(n.Mounts) > 0 })
	}},
	{"host devices", "omit the devices", func(c *clusterconfig.Cluster) bool { return slices.ContainsFunc(c.Nodes, hasDevices) }},
	{"host ports", "use kubectl port-forward to reach Services", func(c *clusterconfig.Cluster) bool {
		return len(c.Networking.LoadBalancerPorts) > 0 || slices.ContainsFunc(c.Nodes, func(n clusterconfig.Node) bool { return len(n.Ports) > 0 })
	}},
	{"the local registry or registry caches", "use kluster load or --registry-mirror to provide images", func(c *clusterconfig.Cluster) bool {
		return len(registry.Specs(c.Registries)) > 0
	}},
	{"choosing the API load balancer", "omit apiBalancer; a Service in the host cluster routes to the API", func(c *clusterconfig.Cluster) bool {
		return loadbalancer.Get(c.Networking.APIBalancer).Name != loadbalancer.Get("").Name
	}},
	{"shared networks", "omit networking.network", func(c *clusterconfig.Cluster) bool { return c.Asked.Networking.Network != "" }},
	{"IPv6", "omit ipFamily", func(c *clusterconfig.Cluster) bool { return c.Networking.IPFamily != "ipv4" }},
}

// avoidHostRanges replaces a default subnet that overlaps the host cluster's ranges. If the user
// chose the subnet, it returns an error instead.
func avoidHostRanges(cfg *clusterconfig.Cluster, hostRanges []netip.Prefix, field string, subnets *[]netip.Prefix, asked string) error {
	if len(*subnets) == 0 || !addrplan.OverlapsAny((*subnets)[0], hostRanges) {
		return nil
	}
	clash, have := (*subnets)[0], cfg.Networking
	free := addrplan.SpareSubnet(clash.Bits(), slices.Concat(hostRanges, have.PodSubnets, have.ServiceSubnets, have.NodeSubnets))
	if asked == "" && free.IsValid() {
		*subnets = []netip.Prefix{free}
		return nil
	}
	return cluster.PreconditionError(fmt.Errorf("networking.%s %s overlaps the host cluster's subnets (%s)", field, clash, addrplan.Joined(hostRanges)),
		"choose another subnet, or omit the field")
}

// fitHostCluster adapts the configuration for nodes that run as pods in a host cluster. It rejects
// unsupported features and avoids subnets that overlap the host cluster's subnets, which it returns.
func fitHostCluster(ctx context.Context, env *cluster.Env, cfg *clusterconfig.Cluster) ([]netip.Prefix, error) {
	if env.HostCluster() == nil {
		return nil, nil
	}
	var errs []error
	for _, feature := range unsupportedInPods {
		if feature.asked(cfg) {
			errs = append(errs, cluster.PreconditionError(errors.New("nodes that run as pods do not support "+feature.what), "%s", feature.instead))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return nil, err
	}
	hostRanges, err := env.HostCluster().Ranges(ctx)
	if err != nil {
		return nil, err
	}
	have, asked := &cfg.Networking, cfg.Asked.Networking
	return hostRanges, errors.Join(
		avoidHostRanges(cfg, hostRanges, "podSubnet", &have.PodSubnets, asked.PodSubnet),
		avoidHostRanges(cfg, hostRanges, "serviceSubnet", &have.ServiceSubnets, asked.ServiceSubnet),
		avoidHostRanges(cfg, hostRanges, "nodeSubnet", &have.NodeSubnets, asked.NodeSubnet),
	)
}
