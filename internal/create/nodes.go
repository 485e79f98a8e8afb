package create

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/addrplan"
	"github.com/kluster-project/kluster/internal/cluster/apiaccess"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/cluster/naming"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/kube/loadbalancer"
	"github.com/kluster-project/kluster/internal/registry"
	"github.com/kluster-project/kluster/provider"
)

// createNodes creates each container, copies its files into it and starts it. The load balancer
// starts last, because it is not needed until the API servers come up several seconds later.
func (c *creation) createNodes(ctx context.Context) error {
	if err := c.CreateNodes(ctx, c.createNode); err != nil {
		return err
	}
	if err := c.startLoadBalancer(ctx); err != nil {
		return err
	}
	machines := slices.Collect(maps.Values(c.Nodes))
	err := apiaccess.KeepForward(ctx, c.Env, machines, c.access)
	if err == nil {
		c.server, err = cluster.ServerOf(machines, c.access)
	}
	return err
}

func (c *creation) createNode(ctx context.Context, n clusterconfig.Node) (node provider.Node, err error) {
	files, err := c.nodeFiles(n)
	if err != nil {
		return provider.Node{}, err
	}
	chosen := hasChosenPort(n.Ports) || c.publishesAPI(n) && c.Cfg.Networking.APIServerPort == 0
	err = hostcheck.OnFreePorts(ctx, chosen, c.removeNode(n.Name), func(ctx context.Context) error {
		spec, err := c.nodeSpec(ctx, n)
		if err != nil {
			return err
		}
		if node, err = c.Provider.CreateNode(ctx, spec); err != nil {
			return err
		}
		if err := c.checkDevicePlugin(ctx, node); err != nil {
			return err
		}
		return c.FillAndStart(ctx, node, files)
	})
	return node, err
}

// nodeSpec returns a node's container spec, including the API port if the node publishes it.
func (c *creation) nodeSpec(ctx context.Context, n clusterconfig.Node) (provider.NodeSpec, error) {
	spec, err := c.NodeSpec(ctx, n, c.nodeEnv(n))
	if err != nil || !c.publishesAPI(n) {
		return spec, err
	}
	port, err := c.choosePort(ctx, nodespec.APIServerPort)
	spec.Ports = append(spec.Ports, port)
	return spec, err
}

// publishesAPI reports whether the API server's host port maps to n instead of the load balancer.
func (c *creation) publishesAPI(n clusterconfig.Node) bool {
	return c.publishesOnNode && n.Role == nodespec.RoleControlPlane
}

func (c *creation) startLoadBalancer(ctx context.Context) error {
	lb := c.Nodes[c.Balancer()]
	if lb.Service != "" {
		return c.Provider.StartNode(ctx, lb.ID)
	}
	cfg := loadbalancer.Config{Port: c.Cfg.Naming.APIPort(), IPv6: c.Cfg.Networking.IPFamily != "ipv4", Backends: c.balancerBackends()}
	for i, m := range c.Cfg.Networking.LoadBalancerPorts {
		cfg.Services = append(cfg.Services, loadbalancer.Service{
			Listen: nodespec.FirstServicePort + i, Port: m.ContainerPort, Addrs: hostcheck.FirstAddrs(c.balancerAddrs()),
		})
	}
	files, err := apiservers.BalancerFiles(lb, cfg)
	if err != nil {
		return err
	}
	files = append(files, nodespec.File{Path: loadbalancer.CAFile, Mode: 0o644, Data: c.CA.CACertificate()})
	return hostcheck.OnFreePorts(ctx, c.choosesBalancerPort(), c.moveLoadBalancer, func(ctx context.Context) error {
		return c.FillAndStart(ctx, c.Nodes[lb.Name], files)
	})
}

// balancerBackends returns the load balancer's backends: the cluster's virtual address if it has
// one, or else the API servers.
func (c *creation) balancerBackends() []loadbalancer.Backend {
	if addr := c.Facts.VirtualAddr(); addr.IsValid() {
		return []loadbalancer.Backend{{Name: "virtual-address", Addr: netip.AddrPortFrom(addr, nodespec.APIServerPort)}}
	}
	return c.apiServers()
}

// apiServers returns the API server address of each control plane.
func (c *creation) apiServers() []loadbalancer.Backend {
	return xslices.Map(c.nodesWith(nodespec.RoleControlPlane), func(n clusterconfig.Node) loadbalancer.Backend {
		return loadbalancer.Backend{Name: n.Name, Addr: netip.AddrPortFrom(c.Addrs[n.Name][0], nodespec.APIServerPort)}
	})
}

// nodeConf returns the configuration that a node boots with.
func (c *creation) nodeConf(n clusterconfig.Node) nodespec.Node {
	net := c.Cfg.Networking
	conf := nodespec.Node{
		Protocol: nodespec.Protocol, Cluster: c.Cfg.Name, Name: n.Name, Role: n.Role, Runtime: n.Runtime, OCIRuntime: n.OCIRuntime,
		Addrs: c.Addrs[n.Name], APIHost: cluster.APIHost(c.Cfg.Name), APIServers: apiservers.AddrsOf(c.apiServers()),
		PodSubnets: net.PodSubnets, ServiceSubnets: net.ServiceSubnets, CNI: net.CNI, CNIFile: c.Cfg.Naming.CNIFile(), BalancerAddrs: c.balancerAddrs(), VirtualAddr: c.Facts.VirtualAddr(),
		KeepDNSSearch: net.DNSSearch == nil, MissingCaps: c.host.MissingCaps, PauseImage: c.pauseImage,
		RuntimePatches:     slices.Concat(c.Cfg.Patches.Containerd, n.Patches.Containerd),
		RuntimeJSONPatches: slices.Concat(c.Cfg.Patches.ContainerdJSON6902, n.Patches.ContainerdJSON6902),
	}
	conf.KubeadmDefaults, conf.SelfSignedKubelet = c.Cfg.KubeadmDefaults, c.selfSignedKubelets()
	conf.BalancerYields = c.Cfg.Naming == naming.Kind
	if net.DNSSearch != nil {
		conf.DNSSearch = *net.DNSSearch
	}
	return conf
}

// selfSignedKubelets reports whether kubelets use self-signed serving certificates (kubeadm's
// default). It is false for hardened clusters, whose API servers verify kubelet certificates.
func (c *creation) selfSignedKubelets() bool { return c.Cfg.KubeadmDefaults && !c.Cfg.Hardened }

// balancerAddrs returns the address pool for LoadBalancer Services.
func (c *creation) balancerAddrs() []nodespec.AddrRange {
	if c.Cfg.Networking.LoadBalancer == "none" {
		return nil
	}
	return addrplan.BalancerAddrs(c.Facts.Subnets, len(c.Cfg.Nodes), c.Facts.VirtualAddr())
}

// nodeEnv returns a node's environment variables: the proxy settings and the user's variables. It
// adds the cluster's own addresses to NO_PROXY.
func (c *creation) nodeEnv(n clusterconfig.Node) map[string]string {
	env := map[string]string{}
	for k, v := range c.proxyEnv() {
		env[k], env[strings.ToLower(k)] = v, v
	}
	if len(env) > 0 {
		no := c.noProxy(env["NO_PROXY"])
		env["NO_PROXY"], env["no_proxy"] = no, no
	}
	if n.Role == nodespec.RoleControlPlane {
		env["KUBECONFIG"] = cluster.AdminConf // for kubectl in the node
	}
	maps.Copy(env, n.Env)
	return env
}

// proxyEnv returns the proxy variables from the configuration, or else the host's.
func (c *creation) proxyEnv() map[string]string {
	if c.Cfg.Proxy == nil {
		return c.host.ProxyEnv
	}
	env := map[string]string{"HTTP_PROXY": c.Cfg.Proxy.HTTP, "HTTPS_PROXY": c.Cfg.Proxy.HTTPS}
	maps.DeleteFunc(env, func(_, v string) bool { return v == "" })
	if len(env) > 0 && len(c.Cfg.Proxy.No) > 0 {
		env["NO_PROXY"] = strings.Join(c.Cfg.Proxy.No, ",")
	}
	return env
}

// warnOfProxies warns about proxies on a loopback address, which nodes cannot reach.
func (c *creation) warnOfProxies() {
	for _, name := range slices.Sorted(maps.Keys(c.proxyEnv())) {
		u, err := url.Parse(c.proxyEnv()[name])
		if err != nil || name == "NO_PROXY" {
			continue
		}
		addr, err := netip.ParseAddr(u.Hostname())
		if u.Hostname() == "localhost" || err == nil && addr.IsLoopback() {
			c.Note(fmt.Sprintf("%s is %s, a loopback address that nodes cannot reach, so image pulls will fail; set proxy in the configuration to a reachable address", name, u.Redacted()))
		}
	}
}

func (c *creation) noProxy(given string) string {
	var all []string
	if given != "" {
		all = strings.Split(given, ",")
	}
	all = append(all, xslices.Map(slices.Concat(c.Cfg.Networking.PodSubnets, c.Cfg.Networking.ServiceSubnets, c.Facts.Subnets), netip.Prefix.String)...)
	all = append(all, xslices.Map(c.Cfg.Nodes, func(n clusterconfig.Node) string { return n.Name })...)
	all = append(all, cluster.APIHost(c.Cfg.Name), c.Balancer(), registry.Name(c.Cfg.Name), "localhost", "127.0.0.1", "::1", nodespec.InternalDomain, ".svc", ".svc.cluster", ".svc.cluster.local")
	return strings.Join(all, ",")
}
