package clusterconfig

import (
	"cmp"
	"fmt"
	"net/netip"
	"strings"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
)

// subnetUse describes the pod, Service or node subnet setting.
type subnetUse struct {
	field   string
	written string
	// v4 and v6 are the defaults, or zero if there is no default.
	v4, v6 netip.Prefix
	out    *[]netip.Prefix
	check  func(netip.Prefix, *Cluster) string
}

func subnetUses(spec v1alpha1.Networking, net *Networking) []subnetUse {
	return []subnetUse{
		{
			"networking.podSubnet", spec.PodSubnet, netip.MustParsePrefix("10.244.0.0/16"),
			netip.MustParsePrefix("fd00:10:244::/56"), &net.PodSubnets, checkPodSubnet,
		},
		{
			"networking.serviceSubnet", spec.ServiceSubnet, netip.MustParsePrefix("10.96.0.0/16"),
			netip.MustParsePrefix("fd00:10:96::/112"), &net.ServiceSubnets, checkServiceSubnet,
		},
		{"networking.nodeSubnet", spec.NodeSubnet, netip.Prefix{}, netip.Prefix{}, &net.NodeSubnets, checkNodeSubnet},
	}
}

// resolveSubnets parses and validates the cluster's subnets, applies defaults, and checks for
// overlaps.
func resolveSubnets(spec v1alpha1.Networking, c *Cluster, p *problems) {
	uses := subnetUses(spec, &c.Networking)
	for _, u := range uses {
		*u.out = readSubnets(u, c.Networking.IPFamily, p)
	}
	v6first := startsWithIPv6(uses)
	for _, u := range uses {
		*u.out = completeSubnets(u, *u.out, c.Networking.IPFamily, v6first, p)
		for _, prefix := range *u.out {
			if complaint := cmp.Or(unusable(prefix), u.check(prefix, c)); complaint != "" {
				p.add(u.field, "", "%s %s", prefix, complaint)
			}
		}
	}
	checkOverlaps(uses, p)
}

// startsWithIPv6 reports whether the user listed IPv6 first, making it the primary IP family. If
// the pod, Service and node subnets disagree, a dual-stack setting takes precedence.
func startsWithIPv6(uses []subnetUse) bool {
	var primary netip.Prefix
	maximum := 0
	for _, u := range uses {
		if n := len(*u.out); n > maximum {
			maximum, primary = n, (*u.out)[0]
		}
	}
	return maximum > 0 && primary.Addr().Is6()
}

// readSubnets parses a subnet setting. It returns nil if the setting is empty or invalid.
func readSubnets(u subnetUse, family string, p *problems) []netip.Prefix {
	if u.written == "" {
		return nil
	}
	var out []netip.Prefix
	for part := range strings.SplitSeq(u.written, ",") {
		prefix, err := netip.ParsePrefix(strings.TrimSpace(part))
		if err != nil || prefix.Addr().Is4In6() {
			p.add(u.field, "use CIDR notation, such as 10.244.0.0/16", "%q is not a valid subnet", shorten(part))
			return nil
		}
		out = append(out, prefix.Masked())
	}
	if complaint, hint := checkFamily(out, family); complaint != "" {
		p.add(u.field, hint, "%s", complaint)
		return nil
	}
	return out
}

// checkFamily checks that prefixes match the cluster's IP family.
func checkFamily(prefixes []netip.Prefix, family string) (complaint, hint string) {
	dual := family == familyDual
	switch first := prefixes[0].Addr(); {
	case len(prefixes) > 2 || len(prefixes) == 2 && first.Is4() == prefixes[1].Addr().Is4():
		return "must be one subnet, or one of each family if ipFamily is dual", ""
	case len(prefixes) == 2 && !dual:
		return "two subnets require ipFamily dual", "set networking.ipFamily to dual"
	case !dual && first.Is4() != (family == familyIPv4):
		return "the subnet does not match ipFamily " + family, "set networking.ipFamily, or change the subnet"
	}
	return "", ""
}

// completeSubnets adds the default subnets that are missing, with the primary family first.
func completeSubnets(u subnetUse, given []netip.Prefix, family string, v6first bool, p *problems) []netip.Prefix {
	defaults := map[string][]netip.Prefix{familyIPv4: {u.v4}, familyIPv6: {u.v6}, familyDual: {u.v4, u.v6}}[family]
	if v6first && family == familyDual {
		defaults = []netip.Prefix{u.v6, u.v4}
	}
	switch {
	case len(given) == len(defaults):
		if given[0].Addr().Is6() != v6first {
			p.add(u.field, "list the primary family first everywhere", "IPv4 and IPv6 must be in the same order in all subnet fields")
		}
		return given
	case !u.v4.IsValid():
		if len(given) > 0 {
			p.add(u.field, "", "ipFamily dual requires one subnet of each family")
		}
		return given
	case len(given) == 0:
		return defaults
	case given[0].Addr().Is4() == defaults[0].Addr().Is4():
		return []netip.Prefix{given[0], defaults[1]}
	}
	return []netip.Prefix{defaults[0], given[0]}
}

// checkOverlaps reports every pair of overlapping subnets.
func checkOverlaps(uses []subnetUse, p *problems) {
	for i, a := range uses {
		for _, b := range uses[:i] {
			for _, x := range *a.out {
				for _, y := range *b.out {
					if x.Overlaps(y) {
						p.add(a.field, "", "%s overlaps %s in %s", x, y, b.field)
					}
				}
			}
		}
	}
}

// Subnet size limits enforced by kubeadm and kube-apiserver.
const (
	// A pod subnet can be split into at most 2^16 per-node CIDRs.
	maxNodeRangeBits = 16
	// A Service subnet has at least 2^4 and at most 2^20 addresses.
	minServiceBits, maxServiceBits = 4, 20
	// extraNodeAddrs counts the network, broadcast, gateway and load balancer addresses.
	extraNodeAddrs = 4
)

// unusable returns the reason why a cluster cannot use a subnet, or "".
func unusable(s netip.Prefix) string {
	switch a := s.Addr(); {
	case a.IsLoopback():
		return "is the loopback subnet"
	case a.IsMulticast() || a.IsLinkLocalUnicast() || s.Bits() == 0:
		return "cannot be used: multicast, link-local and /0 subnets are not allowed"
	}
	return ""
}

// checkPodSubnet checks that the subnet has room for a pod CIDR per node.
func checkPodSubnet(s netip.Prefix, c *Cluster) string {
	mask, ok := nodeMask(c, s.Addr().Is6())
	ranges := mask - s.Bits()
	switch {
	case !ok:
		return "" // a patch sets the mask size, so leave the check to kubeadm
	case ranges > maxNodeRangeBits:
		return fmt.Sprintf("is too large: with a /%d per node, it must be /%d or smaller", mask, mask-maxNodeRangeBits)
	case ranges < 0 || 1<<ranges < len(c.Nodes):
		return fmt.Sprintf("is too small for %d node(s): each node needs a /%d", len(c.Nodes), mask)
	}
	return ""
}

func checkServiceSubnet(s netip.Prefix, _ *Cluster) string {
	bits := s.Addr().BitLen()
	switch host := bits - s.Bits(); {
	case host > maxServiceBits:
		return fmt.Sprintf("is too large: it must be /%d or smaller", bits-maxServiceBits)
	case host < minServiceBits:
		return fmt.Sprintf("is too small: it must be /%d or larger", bits-minServiceBits)
	}
	return ""
}

func checkNodeSubnet(s netip.Prefix, c *Cluster) string {
	host := s.Addr().BitLen() - s.Bits()
	if host >= 16 {
		return ""
	}
	if need := len(c.Nodes) + extraNodeAddrs; 1<<host < need {
		return fmt.Sprintf("is too small: %d addresses are needed (%d for nodes, %d reserved)", need, len(c.Nodes), extraNodeAddrs)
	}
	// The subnet holds, in order: the node addresses, the API server's virtual IP, and a last quarter
	// reserved for the container engine.
	if maximum := 3<<host/4 - 3; loadbalancer.Get(c.Networking.APIBalancer).Virtual && len(c.Nodes) > maximum {
		return fmt.Sprintf("is too small: the %s virtual IP leaves room for only %d nodes", c.Networking.APIBalancer, maximum)
	}
	return ""
}
