package traffic

import (
	"encoding/binary"
	"encoding/hex"
	"net"
	"net/netip"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"
)

// rules holds the addresses that kube-proxy has written to a node's kernel.
type rules struct {
	services, endpoints sets.Set[netip.AddrPort]
}

// proxyModes says how to read the rules of each of kube-proxy's modes. A kernel may lack an IP family.
var proxyModes = map[string]struct {
	command []string
	parse   func(string) rules
}{
	"iptables": {[]string{"sh", "-c", "iptables-save -t nat; ip6tables-save -t nat; true"}, parseIPTables},
	"nftables": {[]string{"sh", "-c", "nft list table ip kube-proxy; nft list table ip6 kube-proxy; true"}, parseNFTables},
	"ipvs":     {[]string{"cat", "/proc/net/ip_vs"}, parseIPVS},
}

var (
	iptablesService  = regexp.MustCompile(`-A KUBE-SERVICES -d (\S+)/.* --dport (\d+) `)
	iptablesJump     = regexp.MustCompile(`-j (KUBE-SEP-\w+)`)
	iptablesEndpoint = regexp.MustCompile(`-A (KUBE-SEP-\w+) .*--to-destination (\S+)`)
)

func parseIPTables(text string) rules {
	// With more than 1,000 endpoints, kube-proxy keeps unused chains for a while.
	used := sets.New[string]()
	for _, match := range iptablesJump.FindAllStringSubmatch(text, -1) {
		used.Insert(match[1])
	}
	endpoints := sets.New[netip.AddrPort]()
	for _, match := range iptablesEndpoint.FindAllStringSubmatch(text, -1) {
		if addr, err := netip.ParseAddrPort(match[2]); err == nil && used.Has(match[1]) {
			endpoints.Insert(addr)
		}
	}
	return rules{services: addressesIn(text, iptablesService), endpoints: endpoints}
}

var (
	nftService = regexp.MustCompile(`(\S+) \. \w+ \. (\d+) .*?: goto service-`)
	// An endpoint has a chain of its own, or is an element of a map in its Service's chain.
	nftChainEndpoint = regexp.MustCompile(`dnat (?:ip6? )?to \[?([\da-f.:]+)\]?:(\d+)`)
	nftMapEndpoint   = regexp.MustCompile(`\d+ : (\S+) \. (\d+)`)
)

func parseNFTables(text string) rules {
	endpoints := addressesIn(text, nftChainEndpoint).Union(addressesIn(text, nftMapEndpoint))
	return rules{services: addressesIn(text, nftService), endpoints: endpoints}
}

// addressesIn returns the matches of a pattern whose groups are an IP address and a port.
func addressesIn(text string, pattern *regexp.Regexp) sets.Set[netip.AddrPort] {
	found := sets.New[netip.AddrPort]()
	for _, match := range pattern.FindAllStringSubmatch(text, -1) {
		if addr, err := netip.ParseAddrPort(net.JoinHostPort(match[1], match[2])); err == nil {
			found.Insert(addr)
		}
	}
	return found
}

var (
	ipvsService = regexp.MustCompile(`(?m)^(?:TCP|UDP|SCTP) +(\S+) `)
	// An endpoint with the weight 0 only finishes its connections.
	ipvsEndpoint = regexp.MustCompile(`-> (\S+) +Masq +[1-9]`)
)

func parseIPVS(text string) rules {
	return rules{services: hexAddressesIn(text, ipvsService), endpoints: hexAddressesIn(text, ipvsEndpoint)}
}

// hexAddressesIn is like addressesIn, for one group such as 0A600001:01BB.
func hexAddressesIn(text string, pattern *regexp.Regexp) sets.Set[netip.AddrPort] {
	punctuation := strings.NewReplacer("[", "", "]", "", ":", "")
	found := sets.New[netip.AddrPort]()
	for _, match := range pattern.FindAllStringSubmatch(text, -1) {
		data, err := hex.DecodeString(punctuation.Replace(match[1]))
		portAt := max(len(data)-2, 0)
		if addr, ok := netip.AddrFromSlice(data[:portAt]); err == nil && ok {
			found.Insert(netip.AddrPortFrom(addr, binary.BigEndian.Uint16(data[portAt:])))
		}
	}
	return found
}
