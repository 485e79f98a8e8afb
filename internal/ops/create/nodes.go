package create

import (
	"context"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/addrplan"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// nodeConf returns the configuration that a node boots with.
func (p *blueprint) nodeConf(n clusterconfig.Node) nodespec.Node {
	net := p.batch.Cfg.Networking
	conf := nodespec.Node{
		Protocol: nodespec.Protocol, Cluster: p.batch.Cfg.Name, Name: n.Name, Role: n.Role, Runtime: n.Runtime, OCIRuntime: n.OCIRuntime,
		Addrs: p.batch.Addrs[n.Name], APIHost: cluster.APIHost(p.batch.Cfg.Name), APIServers: apiservers.AddrsOf(apiServers(p.batch.Placed)),
		PodSubnets: net.PodSubnets, ServiceSubnets: net.ServiceSubnets, CNI: net.CNI, CNIFile: p.batch.Cfg.Naming.CNIFile(), BalancerAddrs: balancerAddrs(p.batch.Placed), VirtualAddr: p.batch.Facts.VirtualAddr(),
		KeepDNSSearch: net.DNSSearch == nil, MissingCaps: p.site.host.MissingCaps, PauseImage: p.preloaded.pause,
	}
	conf = p.batch.Cfg.WithRuntimePatches(conf, n)
	conf.KubeadmDefaults, conf.SelfSignedKubelet = p.batch.Cfg.KubeadmDefaults, selfSignedKubelets(p.batch.Cfg)
	conf.IsOCIChosen = n.IsOCIChosen
	conf.HostAddr = hostAddr(p.site.host)
	conf.BalancerYields = p.batch.Cfg.Naming == naming.Kind
	if net.DNSSearch != nil {
		conf.DNSSearch = *net.DNSSearch
	}
	return conf
}

// selfSignedKubelets reports whether kubelets use self-signed serving certificates (kubeadm's
// default). It is false for hardened clusters, whose API servers verify kubelet certificates.
func selfSignedKubelets(cfg *clusterconfig.Cluster) bool { return cfg.KubeadmDefaults && !cfg.Hardened }

// balancerAddrs returns the address pool for LoadBalancer Services.
func balancerAddrs(b *provision.Placed) []nodespec.AddrRange {
	if b.Cfg.Networking.LoadBalancer == "none" {
		return nil
	}
	return addrplan.BalancerAddrs(b.Facts.Subnets, len(b.Cfg.Nodes), b.Facts.VirtualAddr())
}

// nodesWith returns the configured nodes of a role.
func nodesWith(cfg *clusterconfig.Cluster, role nodespec.Role) []clusterconfig.Node {
	return xslices.Filter(cfg.Nodes, func(n clusterconfig.Node) bool { return n.Role == role })
}

// eachNode runs f concurrently for all nodes of a role.
func eachNode(ctx context.Context, b *provision.Batch, role nodespec.Role, f func(context.Context, cluster.Node) error) error {
	return xslices.Parallel(ctx, nodesWith(b.Cfg, role), func(ctx context.Context, n clusterconfig.Node) error { return f(ctx, b.Nodes[n.Name]) })
}
