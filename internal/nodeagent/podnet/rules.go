package podnet

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/kluster-project/kluster/internal/nodeagent/nft"
)

// Table is the pod network's dedicated nftables table.
const Table = "kluster"

// Rules returns "nft -f -" input that replaces the pod network's rules in one transaction:
//
//   - Connections to the kubernetes Service that kube-proxy did not translate
//     are DNATed to api, if it is valid. Pods such as CoreDNS start at the same
//     time as kube-proxy, and would back off for a second or more if refused.
//   - Traffic from this node's pods to non-pod addresses is masqueraded, since
//     only the node's address is routable outside the cluster.
//   - Packets to a Service IP that kube-proxy did not translate are rejected.
//     Their Service, port or endpoint does not exist. If they left the node, an
//     unrelated host might answer them.
func Rules(own, pods, services []netip.Prefix, api netip.AddrPort) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%stable inet %s {\n", nft.Without("inet "+Table), Table)
	apiRules(&b, services, api)
	b.WriteString("\tchain leave {\n\t\ttype nat hook postrouting priority srcnat; policy accept;\n")
	for _, family := range []string{nft.IPv4, nft.IPv6} {
		from, to := nft.Set(family, own), nft.Set(family, pods)
		if from != "" && to != "" {
			fmt.Fprintf(&b, "\t\t%[1]s saddr %[2]s %[1]s daddr != %[3]s masquerade fully-random\n", family, from, to)
		}
	}
	b.WriteString("\t}\n")
	for _, hook := range []string{"forward", "output"} {
		fmt.Fprintf(&b, "\tchain unserved_%[1]s {\n\t\ttype filter hook %[1]s priority filter; policy accept;\n", hook)
		for _, family := range []string{nft.IPv4, nft.IPv6} {
			if to := nft.Set(family, services); to != "" {
				fmt.Fprintf(&b, "\t\t%[1]s daddr %[2]s meta l4proto tcp reject with tcp reset\n\t\t%[1]s daddr %[2]s reject with icmpx admin-prohibited\n", family, to)
			}
		}
		b.WriteString("\t}\n")
	}
	b.WriteString("}\n")
	return b.String()
}

// afterProxy is the nftables priority just after kube-proxy's dstnat chains. The first matching NAT
// rule wins, so kube-proxy's rules take precedence over kluster's.
const afterProxy = -99

// apiServicePort is the port of the "kubernetes" Service. That Service's IP is the first address of
// the first service subnet (kube-apiserver's --service-cluster-ip-range).
const apiServicePort = 443

func apiRules(b *strings.Builder, services []netip.Prefix, api netip.AddrPort) {
	if len(services) == 0 || !api.IsValid() || api.Addr().Is4() != services[0].Addr().Is4() {
		return
	}
	for _, hook := range []string{"prerouting", "output"} {
		fmt.Fprintf(b, "\tchain api_%[1]s {\n\t\ttype nat hook %[1]s priority %[2]d; policy accept;\n\t\t%[3]s daddr %[4]s tcp dport %[5]d dnat %[3]s to %[6]s\n\t}\n",
			hook, afterProxy, nft.Family(api.Addr()), services[0].Masked().Addr().Next(), apiServicePort, api)
	}
}
