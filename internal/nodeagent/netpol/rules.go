package netpol

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/kluster-project/kluster/internal/spec/history"
)

// Table is the dedicated nftables table for network policies. It only exists while a pod on the
// node is isolated.
const Table = "kluster-policy"

// Rules holds the table's nftables objects.
type Rules struct {
	// sets holds the sets and maps by name.
	sets map[string]set
	// chains holds each chain's rules by chain name.
	chains map[string][]string
}

// set is an nftables set or verdict map. It is declared with "typeof", because older versions of
// nft, such as kube-proxy's, crash on a set that the node's nft has declared with "type".
type set struct {
	kind, typ string // "set" and "ip saddr", "map" and "ip saddr : verdict"
	elements  map[string]string
}

// entry is the name of the only base chain, which jumps to the per-group chains. The chain runs
// after kube-proxy's DNAT. Traffic between a node and its own pods does not traverse it, so
// policies never block the kubelet.
const (
	entry     = "forward"
	entryHook = "{ type filter hook forward priority filter; policy accept; }"
)

// family holds the nftables names for an IP family.
type family struct {
	v4                       bool
	name, typ, proto, suffix string
}

var families = []family{{true, "ip", "ip saddr", "ipv4", "4"}, {false, "ip6", "ip6 saddr", "ipv6", "6"}}

// Render converts a plan to nftables objects.
func Render(p Plan) Rules {
	r := Rules{sets: map[string]set{}, chains: map[string][]string{}}
	if len(p.Groups) == 0 {
		return r
	}
	// Accept replies. Check all other packets, even on established connections, so that a policy
	// change also cuts existing connections.
	main := []string{"ct direction reply accept", "ct state related accept"}
	for _, f := range families {
		self := r.set("self"+f.suffix, "set", f.typ+" . "+f.typ)
		isolate := func(verdicts map[string]string, groups map[netip.Addr]string) {
			for addr, group := range groups {
				if addr.Is4() == f.v4 {
					verdicts[addr.String()] = "jump " + group
					self[addr.String()+" . "+addr.String()] = ""
				}
			}
		}
		isolate(r.set("egress"+f.suffix, "map", f.typ+" : verdict"), p.Egress)
		isolate(r.set("ingress"+f.suffix, "map", f.typ+" : verdict"), p.Ingress)
		main = append(main,
			// A pod can always reach itself through a Service.
			fmt.Sprintf("%[1]s saddr . %[1]s daddr @self%[2]s accept", f.name, f.suffix),
			fmt.Sprintf("%s saddr vmap @egress%s", f.name, f.suffix),
			fmt.Sprintf("%s daddr vmap @ingress%s", f.name, f.suffix))
	}
	r.chains[entry] = main
	for name, group := range p.Groups {
		r.chains[name] = r.chain(p, group)
	}
	return r
}

func (r Rules) set(name, kind, typ string) map[string]string {
	s, known := r.sets[name]
	if !known {
		s = set{kind, typ, map[string]string{}}
		r.sets[name] = s
	}
	return s.elements
}

// chain returns the nftables rules of a group's chain. The chain returns if any rule allows the
// packet, and drops the packet otherwise.
func (r Rules) chain(p Plan, g Group) []string {
	var lines []string
	for _, rule := range g.Allow {
		for _, match := range r.matches(p, rule, g.Direction) {
			lines = append(lines, strings.TrimSpace(match+" return"))
		}
	}
	if p.ReportsDrops {
		lines = append(lines, reportRule(g))
	}
	return append(lines, fmt.Sprintf("drop comment %q", comment(g.Policies)))
}

func reportRule(g Group) string {
	prefix := comment(append([]string{string(g.Direction)}, g.Policies...))
	return fmt.Sprintf("limit rate 20/second burst 50 packets log prefix %q group %d", prefix, history.BlockedGroup)
}

// commentMax is the maximum length of an nftables comment, excluding the terminating NUL.
const commentMax = 127

func comment(policies []string) string {
	text := strings.Join(policies, " ")
	return text[:min(len(text), commentMax)]
}

// matches returns a rule's match expressions: one per IP family, or a single one if the rule has no
// addresses.
func (r Rules) matches(p Plan, rule Rule, direction networkingv1.PolicyType) []string {
	if !rule.Block.IsValid() && rule.Peers == "" && rule.Named == "" {
		return []string{protocol(rule)}
	}
	other := "saddr"
	if direction == networkingv1.PolicyTypeEgress {
		other = "daddr"
	}
	var all []string
	for _, f := range families {
		if rule.Block.IsValid() && rule.Block.Addr().Is4() != f.v4 {
			continue
		}
		var words []string
		if rule.Block.IsValid() {
			words = append(words, block(f, other, rule)...)
		}
		if rule.Peers != "" {
			words = append(words, fmt.Sprintf("%s %s @%s", f.name, other, r.peers(f, rule.Peers, p)))
		}
		if rule.Named != "" {
			words = append(words, fmt.Sprintf("%s daddr . %s dport @%s", f.name, word(rule.Protocol), r.ports(f, rule.Named, p)))
		} else if text := protocol(rule); text != "" {
			words = append(words, text)
		}
		all = append(all, strings.Join(words, " "))
	}
	return all
}

func word(p corev1.Protocol) string { return strings.ToLower(string(p)) }

// block returns the match expressions for an ipBlock. For a /0 CIDR it matches on the IP family
// instead, because nft would optimize the address match away and match both families.
func block(f family, other string, rule Rule) []string {
	words := []string{fmt.Sprintf("%s %s %s", f.name, other, rule.Block)}
	if rule.Block.Bits() == 0 {
		words = []string{"meta nfproto " + f.proto}
	}
	for _, e := range rule.Except {
		words = append(words, fmt.Sprintf("%s %s != %s", f.name, other, e))
	}
	return words
}

// protocol returns the expression that matches a rule's protocol and ports.
func protocol(rule Rule) string {
	switch {
	case rule.Protocol == "":
		return ""
	case len(rule.Ports) == 0:
		return "meta l4proto " + word(rule.Protocol)
	}
	var ports []string
	for _, r := range rule.Ports {
		if r.First == r.Last {
			ports = append(ports, fmt.Sprint(r.First))
		} else {
			ports = append(ports, fmt.Sprintf("%d-%d", r.First, r.Last))
		}
	}
	if len(ports) == 1 {
		return fmt.Sprintf("%s dport %s", word(rule.Protocol), ports[0])
	}
	return fmt.Sprintf("%s dport { %s }", word(rule.Protocol), strings.Join(ports, ", "))
}

// The peers method creates an nftables set of peer addresses for one IP family and returns its
// name.
func (r Rules) peers(f family, name string, p Plan) string {
	elements := r.set(name+"-"+f.suffix, "set", f.typ)
	for _, addr := range p.Peers[name] {
		if addr.Is4() == f.v4 {
			elements[addr.String()] = ""
		}
	}
	return name + "-" + f.suffix
}

func (r Rules) ports(f family, name string, p Plan) string {
	elements := r.set("port-"+name+"-"+f.suffix, "set", f.typ+" . th dport")
	for _, place := range p.Ports[name] {
		if place.Addr().Is4() == f.v4 {
			elements[fmt.Sprintf("%s . %d", place.Addr(), place.Port())] = ""
		}
	}
	return "port-" + name + "-" + f.suffix
}

// Empty reports whether there are no rules to enforce.
func (r Rules) Empty() bool { return len(r.chains) == 0 }

// Replace returns "nft -f -" input that replaces the whole table in one transaction.
func (r Rules) Replace() string {
	// Add the table first so that the delete succeeds if it does not exist.
	text := fmt.Sprintf("add table inet %[1]s\ndelete table inet %[1]s\n", Table)
	if r.Empty() {
		return text
	}
	return text + fmt.Sprintf("add table inet %s\n", Table) + r.Update(Rules{})
}

// Update returns "nft -f -" input that changes the table from the previous rules to r in one
// transaction. It returns "" if nothing changed. Both the old and the new rules must be non-empty,
// because Update cannot create or delete the table.
func (r Rules) Update(before Rules) string {
	var b strings.Builder
	say := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	for _, name := range onlyIn(r.sets, before.sets) {
		say("add %s inet %s %s { typeof %s; }", r.sets[name].kind, Table, name, r.sets[name].typ)
	}
	for _, name := range onlyIn(r.chains, before.chains) {
		hook := ""
		if name == entry {
			hook = " " + entryHook
		}
		say("add chain inet %s %s%s", Table, name, hook)
	}
	// Order matters: a set must exist before a rule references it, and a chain must exist before a
	// verdict jumps to it.
	for _, name := range slices.Sorted(maps.Keys(r.chains)) {
		if slices.Equal(before.chains[name], r.chains[name]) {
			continue
		}
		if before.chains[name] != nil {
			say("flush chain inet %s %s", Table, name)
		}
		for _, rule := range r.chains[name] {
			say("add rule inet %s %s %s", Table, name, rule)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.sets)) {
		gone, come := elementDiff(before.sets[name].elements, r.sets[name].elements)
		if len(gone) > 0 {
			say("delete element inet %s %s { %s }", Table, name, strings.Join(gone, ", "))
		}
		if len(come) > 0 {
			say("add element inet %s %s { %s }", Table, name, strings.Join(come, ", "))
		}
	}
	for _, name := range onlyIn(before.chains, r.chains) {
		say("flush chain inet %[1]s %[2]s\ndelete chain inet %[1]s %[2]s", Table, name)
	}
	for _, name := range onlyIn(before.sets, r.sets) {
		say("delete %s inet %s %s", before.sets[name].kind, Table, name)
	}
	return b.String()
}

// onlyIn returns the sorted keys of a that are not in b.
func onlyIn[K cmp.Ordered, V any](a, b map[K]V) []K {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(a)), func(k K) bool {
		_, shared := b[k]
		return shared
	})
}

// elementDiff returns the elements to remove and to add. An element whose value changed appears in
// both lists.
func elementDiff(before, after map[string]string) (gone, come []string) {
	for _, k := range slices.Sorted(maps.Keys(before)) {
		if v, has := after[k]; !has || v != before[k] {
			gone = append(gone, k)
		}
	}
	for _, k := range slices.Sorted(maps.Keys(after)) {
		if v, had := before[k]; had && v == after[k] {
			continue
		}
		element := k
		if after[k] != "" {
			element += " : " + after[k]
		}
		come = append(come, element)
	}
	return gone, come
}

// addressCount returns the number of isolated pod addresses.
func (p Plan) addressCount() int {
	all := maps.Clone(p.Ingress)
	maps.Copy(all, p.Egress)
	return len(all)
}
