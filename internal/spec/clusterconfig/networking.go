package clusterconfig

import (
	"net/netip"
	"regexp"
	"slices"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	familyIPv4 = "ipv4"
	familyIPv6 = "ipv6"
	familyDual = "dual"
)

var (
	families   = []string{familyIPv4, familyIPv6, familyDual}
	proxyModes = []string{"iptables", "nftables", "ipvs", "none"}
	balancers  = []string{"default", "none"}
)

// resolveNetworking fills c.Networking. The nodes must already be resolved.
func resolveNetworking(w *rawConfig, c *Cluster, o Options, p *problems) {
	spec, net := w.Networking, &c.Networking
	net.IPFamily = choice(spec.IPFamily, families, "networking.ipFamily", p)
	net.CNI = choice(spec.CNI, slices.Concat([]string{nodespec.OwnNetwork, nodespec.NoNetwork}, o.PodNetworks), "networking.cni", p)
	net.LoadBalancer = choice(spec.LoadBalancer, balancers, "networking.loadBalancer", p)
	if spec.APIBalancer != "" {
		net.APIBalancer = choice(spec.APIBalancer, loadbalancer.Names(), "networking.apiBalancer", p)
	}
	net.LoadBalancerPorts = balancerPorts(w, net.LoadBalancer, p)
	net.KubeProxyMode = choice(spec.KubeProxyMode, proxyModes, "networking.kubeProxyMode", p)
	c.SharedNetwork = sharedNetwork(spec, p)
	net.DNSSearch = dnsSearch(spec.DNSSearch, p)
	net.APIServerPort = hostPort(w, spec.APIServerPort, "networking.apiServerPort", p)
	net.APIServerAddress = apiServerAddress(spec, net.IPFamily, p)
	if slices.Contains(families, net.IPFamily) {
		resolveSubnets(spec, c, p)
	}
}

var (
	networkName = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9_.-]*$`)
	// builtInNetworks lack DNS for container names, or are not bridges.
	builtInNetworks = []string{"bridge", "default", "host", "none", "podman"}
)

func sharedNetwork(spec v1alpha1.Networking, p *problems) string {
	const field = "networking.network"
	switch {
	case spec.Network == "":
	case !networkName.MatchString(spec.Network):
		p.add(field, "use letters, digits, hyphens, underscores and dots", "%s is not a valid network name", quote(spec.Network))
	case slices.Contains(builtInNetworks, spec.Network):
		p.add(field, "choose another name; kluster creates the network", "%s is a built-in network, which nodes cannot use", quote(spec.Network))
	case spec.NodeSubnet != "":
		p.add(field, "omit nodeSubnet, and create the network with the subnet that you want", "cannot be combined with networking.nodeSubnet")
	}
	return spec.Network
}

func dnsSearch(domains *[]string, p *problems) *[]string {
	for i := 0; domains != nil && i < len(*domains); i++ {
		if domain := (*domains)[i]; !encode.IsLine(domain) {
			p.add(item("networking.dnsSearch", i), "", "%q contains a control character", shorten(domain))
		}
	}
	return domains
}

// choice checks that the user's value is one of the known values. The default is known[0].
func choice(written string, known []string, field string, p *problems) string {
	if written == "" {
		return known[0]
	}
	if !slices.Contains(known, written) {
		p.add(field, nearest(written, known), "must be %s, not %q", alternatives(known), shorten(written))
	}
	return written
}

func apiServerAddress(spec v1alpha1.Networking, family string, p *problems) netip.Addr {
	switch {
	case spec.APIServerAddress != "":
		addr, err := netip.ParseAddr(spec.APIServerAddress)
		if err != nil {
			p.add("networking.apiServerAddress", "use an address such as 127.0.0.1", "%q is not an IP address", shorten(spec.APIServerAddress))
		}
		return addr
	case family == familyIPv6:
		return netip.IPv6Loopback()
	}
	return netip.AddrFrom4([4]byte{127, 0, 0, 1})
}
