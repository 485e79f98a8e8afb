package create

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/registry"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/loadbalancer"
)

// notForPods is what nodes in a host cluster cannot have, each with what works instead.
var notForPods = []struct {
	what, instead string
	asked         func(*config.Cluster) bool
}{
	{"mounts of this machine", "copy files in with kluster exec, or into the node image", func(c *config.Cluster) bool {
		return slices.ContainsFunc(c.Nodes, func(n config.Node) bool { return len(n.Mounts) > 0 })
	}},
	{"ports of this machine", "kubectl port-forward reaches Services", func(c *config.Cluster) bool {
		return len(c.Networking.LoadBalancerPorts) > 0 || slices.ContainsFunc(c.Nodes, func(n config.Node) bool { return len(n.Ports) > 0 })
	}},
	{"the registry and caches of this machine", "kluster load and --registry-mirror bring images", func(c *config.Cluster) bool {
		return len(registry.Specs(c.Registries)) > 0
	}},
	{"a choice of the API's load balancer", "leave out apiBalancer: a Service of the host cluster leads to the API", func(c *config.Cluster) bool {
		return loadbalancer.Get(c.Networking.APIBalancer).Name != loadbalancer.Get("").Name
	}},
	{"IPv6", "leave out ipFamily", func(c *config.Cluster) bool { return c.Networking.IPFamily != "ipv4" }},
}

// fitHostCluster refuses what pods cannot do, and keeps the cluster's subnets off the host cluster's.
func (c *creation) fitHostCluster(ctx context.Context) (err error) {
	if c.HostCluster() == nil {
		return nil
	}
	var errs []error
	for _, not := range notForPods {
		if not.asked(c.Cfg) {
			errs = append(errs, cluster.UnfitError(errors.New("nodes that are pods cannot have "+not.what), "%s", not.instead))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	if c.hostRanges, err = c.HostCluster().Ranges(ctx); err != nil {
		return err
	}
	have, asked := &c.Cfg.Networking, c.Cfg.Asked.Networking
	return errors.Join(
		c.avoidHostRanges("podSubnet", &have.PodSubnets, asked.PodSubnet),
		c.avoidHostRanges("serviceSubnet", &have.ServiceSubnets, asked.ServiceSubnet),
		c.avoidHostRanges("nodeSubnet", &have.NodeSubnets, asked.NodeSubnet),
	)
}

// avoidHostRanges moves a default subnet out of the way, and refuses one of the user's that is in it.
func (c *creation) avoidHostRanges(field string, subnets *[]netip.Prefix, asked string) error {
	if len(*subnets) == 0 || !cluster.OverlapsAny((*subnets)[0], c.hostRanges) {
		return nil
	}
	clash, have := (*subnets)[0], c.Cfg.Networking
	free := cluster.SpareSubnet(clash.Bits(), slices.Concat(c.hostRanges, have.PodSubnets, have.ServiceSubnets, have.NodeSubnets))
	if asked == "" && free.IsValid() {
		*subnets = []netip.Prefix{free}
		return nil
	}
	return cluster.UnfitError(fmt.Errorf("networking.%s %s overlaps the host cluster's %s", field, clash, cluster.Joined(c.hostRanges)),
		"choose another, or leave it out")
}
