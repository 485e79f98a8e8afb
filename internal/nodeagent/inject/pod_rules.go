package inject

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/kluster-project/kluster/internal/nodeagent/nft"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// A packet that passes another node's NodePort loses its sender's address before it gets its
// receiver's, so no node sees both. The sender's node therefore tags the packet with a DSCP bit, and
// the receiver's node applies the fault. Each node needs to know only its own pods. The rules ignore
// conntrack, so they also affect established connections.

// beforeMangle is a hook priority ahead of iptables' mangle table, which delays marked packets, and
// of source NAT, which gives replies the address of their Service.
const beforeMangle = -160

// podLinks matches the node's interfaces to pods: those of the ptp plugin, and Calico's.
var podLinks = []string{"veth*", "cali*"}

// end is the sender or the receiver of a packet, in nft's words.
type end struct{ addr, link string }

var (
	sender   = end{"saddr", "iifname"}
	receiver = end{"daddr", "oifname"}
)

// podRules writes the nftables rules of a fault of pods.
type podRules struct {
	faultspec.Order
	cluster  []netip.Prefix // the addresses of all nodes and pods
	own      []netip.Prefix // the node's addresses
	verdict  string
	untagged bool

	family string
	text   strings.Builder
}

// render returns nft input that creates or updates the rules. It keeps existing chains, because the
// kernel drops delayed packets when a hook is removed.
func (r *podRules) render() string {
	r.text.Reset()
	table := "inet " + faultTable(r.ID)
	fmt.Fprintf(&r.text, "add table %[1]s\nflush table %[1]s\n", table)
	for _, hook := range []string{"prerouting", "input", "output", "postrouting"} {
		fmt.Fprintf(&r.text, "add chain %s %s { type filter hook %[2]s priority %d; }\n", table, hook, beforeMangle)
	}
	for _, r.family = range []string{nft.IPv4, nft.IPv6} {
		r.withAPIServers()
		if r.untagged {
			r.withPeerAddrs()
		} else if faultspec.HasPeerPods(r.Params) {
			r.betweenPods()
		}
	}
	return r.text.String()
}

func (r *podRules) withAPIServers() {
	servers := nft.Set(r.family, hosts(r.Pods.APIServers))
	if servers == "" {
		return
	}
	in, out := r.Directions()
	if in {
		rule := fmt.Sprintf("%s saddr %s tcp sport %d %s", r.family, servers, nodespec.APIServerPort, r.verdict)
		r.add("postrouting", r.side(receiver, r.Pods.Local.Targets), rule)
	}
	if out {
		rule := fmt.Sprintf("%s daddr %s tcp dport %d %s", r.family, servers, nodespec.APIServerPort, r.verdict)
		r.add("input", r.side(sender, r.Pods.Local.Targets), rule)
		r.add("postrouting", r.side(sender, r.Pods.Local.Targets), rule)
	}
}

func (r *podRules) withPeerAddrs() {
	peers := nft.Set(r.family, hosts(r.Pods.Peers))
	if peers == "" {
		return
	}
	in, out := r.Directions()
	if in {
		rule := fmt.Sprintf("%s saddr %s %s", r.family, peers, r.verdict)
		r.add("postrouting", r.side(receiver, r.Pods.Local.Targets), rule)
	}
	if out {
		rule := fmt.Sprintf("%s daddr %s %s", r.family, peers, r.verdict)
		r.add("postrouting", r.side(sender, r.Pods.Local.Targets), rule)
	}
}

// betweenPods also clears the tags wherever a packet enters or leaves the pod network, so that an
// application's own DSCP value is not taken for a tag, and no tag reaches an application.
func (r *podRules) betweenPods() {
	tags, local := r.Pods.Tags, r.Pods.Local
	untag := fmt.Sprintf("%[1]s dscp set %[1]s dscp & %#x", r.family, faultspec.AllTags&^tags.Bits())
	r.add("prerouting", r.edge(sender), untag)
	r.add("output", r.addrs(sender, "==", r.own), untag)
	r.oneWay(tags.Targets, local.Targets, local.Peers)
	r.oneWay(tags.Peers, local.Peers, local.Targets)
	r.add("postrouting", r.edge(receiver), untag)
}

func (r *podRules) oneWay(tag uint8, from, to faultspec.Side) {
	if tag == 0 {
		return
	}
	r.add("prerouting", r.side(sender, from), fmt.Sprintf("%[1]s dscp set %[1]s dscp | %#x", r.family, tag))
	r.add("postrouting", r.side(receiver, to), r.hasTag(tag)+" "+r.verdict)
}

// hasTag matches tagged packets. For IPv6 it reads the header's bits, because nft 1.1.3 compiles
// "ip6 dscp & TAG" in the wrong byte order.
func (r *podRules) hasTag(tag uint8) string {
	if r.family == nft.IPv6 {
		return fmt.Sprintf("meta nfproto ipv6 @nh,0,16 & %#x != 0", uint16(tag)<<6)
	}
	return fmt.Sprintf("ip dscp & %#x != 0", tag)
}

// side matches the node's pods on one side. While one of them is starting, every pod with an unknown
// address counts, so that the fault applies from the pod's first packet.
func (r *podRules) side(e end, s faultspec.Side) []string {
	matches := r.addrs(e, "==", hosts(s.Addrs))
	if !s.Starting {
		return matches
	}
	unknown := r.addrs(e, "!=", append(hosts(r.Pods.Local.Known), hosts(s.Addrs)...))
	for _, pod := range anyPod(e) {
		matches = append(matches, pod+" "+strings.Join(unknown, ""))
	}
	return matches
}

// edge matches the node's pods, and everything outside the cluster.
func (r *podRules) edge(e end) []string {
	return append(anyPod(e), r.addrs(e, "!=", r.cluster)...)
}

// addrs returns one match, or none if no prefix is in the current IP family.
func (r *podRules) addrs(e end, operator string, prefixes []netip.Prefix) []string {
	set := nft.Set(r.family, prefixes)
	if set == "" {
		return nil
	}
	return []string{strings.Join([]string{r.family, e.addr, operator, set}, " ")}
}

func (r *podRules) add(hook string, matches []string, statement string) {
	for _, match := range matches {
		fmt.Fprintf(&r.text, "add rule inet %s %s %s %s\n", faultTable(r.ID), hook, match, statement)
	}
}

func anyPod(e end) []string {
	var matches []string
	for _, pattern := range podLinks {
		matches = append(matches, fmt.Sprintf("%s %q", e.link, pattern))
	}
	return matches
}

func hosts(addrs []netip.Addr) []netip.Prefix {
	var prefixes []netip.Prefix
	for _, a := range addrs {
		prefixes = append(prefixes, netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen()))
	}
	return prefixes
}
