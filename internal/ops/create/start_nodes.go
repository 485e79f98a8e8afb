package create

import (
	"context"
	"maps"
	"net/netip"
	"slices"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// createNodes creates each container, copies its files into it and starts it. The load balancer
// starts once the control plane nodes have booted: they need the CPUs until then, and it is not needed
// until the API servers come up several seconds later.
func (p *blueprint) createNodes(ctx context.Context) (server string, err error) {
	if err := p.batch.CreateNodes(ctx, p.createNode); err != nil {
		return "", err
	}
	if err := waitBooted(ctx, p.batch.Batch, nodespec.RoleControlPlane); err != nil {
		return "", err
	}
	if err := p.startLoadBalancer(ctx); err != nil {
		return "", err
	}
	machines := slices.Collect(maps.Values(p.batch.Nodes))
	if err := cluster.KeepForward(ctx, p.batch.Env, machines, p.site.access); err != nil {
		return "", err
	}
	return cluster.ServerOf(machines, p.site.access)
}

func (p *blueprint) createNode(ctx context.Context, n clusterconfig.Node) (node cluster.Node, err error) {
	files, err := p.nodeFiles(n)
	if err != nil {
		return cluster.Node{}, err
	}
	chosen := hasChosenPort(n.Ports) || publishesAPI(p.batch.Cfg, n) && p.batch.Cfg.Networking.APIServerPort == 0
	remove := func(ctx context.Context) error { return removeNode(ctx, p.batch.Batch, n.Name) }
	err = hostcheck.OnFreePorts(ctx, chosen, remove, func(ctx context.Context) error {
		spec, err := p.nodeSpec(ctx, n)
		if err != nil {
			return err
		}
		if node, err = p.batch.CreateNode(ctx, spec); err != nil {
			return err
		}
		if err := checkDevicePlugin(ctx, p.batch, node); err != nil {
			return err
		}
		return p.batch.FillAndStart(ctx, node, files)
	})
	return node, err
}

// nodeSpec returns a node's container spec, including the API port if the node publishes it.
func (p *blueprint) nodeSpec(ctx context.Context, n clusterconfig.Node) (provider.NodeSpec, error) {
	spec, err := p.batch.NodeSpec(ctx, n, nodeEnv(p.batch.Placed, p.site.host, n))
	if err != nil || !publishesAPI(p.batch.Cfg, n) {
		return spec, err
	}
	port, err := choosePort(ctx, p.batch.Env, p.batch.Cfg, nodespec.APIServerPort)
	spec.Ports = append(spec.Ports, port)
	return spec, err
}

// publishesAPI reports whether the API server's host port maps to n instead of the load balancer.
func publishesAPI(cfg *clusterconfig.Cluster, n clusterconfig.Node) bool {
	return publishesOnNode(cfg) && n.Role == nodespec.RoleControlPlane
}

func (p *blueprint) startLoadBalancer(ctx context.Context) error {
	lb := p.batch.Nodes[p.batch.Balancer()]
	if lb.Service != "" {
		return p.batch.Provider.StartNode(ctx, lb.ID)
	}
	cfg := loadbalancer.Config{Port: p.batch.Cfg.Naming.APIPort(), IPv6: p.batch.Cfg.Networking.IPFamily != "ipv4", Backends: balancerBackends(p.batch.Placed)}
	for i, m := range p.batch.Cfg.Networking.LoadBalancerPorts {
		cfg.Services = append(cfg.Services, loadbalancer.Service{
			Listen: nodespec.FirstServicePort + i, Port: m.ContainerPort, Addrs: hostcheck.FirstAddrs(balancerAddrs(p.batch.Placed)),
		})
	}
	files, err := apiservers.BalancerFiles(lb, cfg)
	if err != nil {
		return err
	}
	files = append(files, nodespec.File{Path: loadbalancer.CAFile, Mode: 0o644, Data: p.batch.CA.CACertificate()})
	move := func(ctx context.Context) error { return moveLoadBalancer(ctx, p.batch.Placed) }
	return hostcheck.OnFreePorts(ctx, choosesBalancerPort(p.batch.Cfg), move, func(ctx context.Context) error {
		return p.batch.FillAndStart(ctx, p.batch.Nodes[lb.Name], files)
	})
}

// balancerBackends returns the load balancer's backends: the cluster's virtual address if it has
// one, or else the API servers.
func balancerBackends(b *provision.Placed) []loadbalancer.Backend {
	if addr := b.Facts.VirtualAddr(); addr.IsValid() {
		return []loadbalancer.Backend{{Name: "virtual-address", Addr: netip.AddrPortFrom(addr, nodespec.APIServerPort)}}
	}
	return apiServers(b)
}

// apiServers returns the API server address of each control plane.
func apiServers(b *provision.Placed) []loadbalancer.Backend {
	return xslices.Map(nodesWith(b.Cfg, nodespec.RoleControlPlane), func(n clusterconfig.Node) loadbalancer.Backend {
		return loadbalancer.Backend{Name: n.Name, Addr: netip.AddrPortFrom(b.Addrs[n.Name][0], nodespec.APIServerPort)}
	})
}
