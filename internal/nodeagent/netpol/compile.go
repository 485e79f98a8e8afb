package netpol

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// State is the cluster state from which a node's policies are compiled.
type State struct {
	// Node is the node's name.
	Node       string
	Pods       []*corev1.Pod
	Namespaces []*corev1.Namespace
	Policies   []*networkingv1.NetworkPolicy
}

// Plan describes the rules that enforce the policies of a node's pods.
type Plan struct {
	// Ingress and Egress map the IP of each isolated pod on this node to the name of the pod's
	// Group.
	Ingress, Egress map[netip.Addr]string
	Groups          map[string]Group
	// Peers holds named sets of pod addresses. Ports holds named sets of address and port pairs.
	Peers map[string][]netip.Addr
	Ports map[string][]netip.AddrPort
	// Problems describes the invalid parts of policies. Those parts allow no traffic.
	Problems []string
	// ReportsDrops makes the rules log dropped packets for the node's history.
	ReportsDrops bool
}

// Group is a set of pods that share the same ingress policies, or the same egress policies.
type Group struct {
	Direction networkingv1.PolicyType
	Policies  []string // namespace/name
	// Allow lists the permitted traffic. Everything else is dropped.
	Allow []Rule
}

// Rule allows packets that match all of its non-zero fields.
type Rule struct {
	// Peers is the name of a set of peer addresses.
	Peers string
	// Block is the peer's CIDR. The CIDRs in Except are excluded from it.
	Block  netip.Prefix
	Except []netip.Prefix
	// Protocol and Ports match the packet's protocol and destination port.
	Protocol corev1.Protocol
	Ports    []PortRange
	// Named is set if the policy refers to a port by name. It is a key of Plan.Ports.
	Named string
}

// PortRange is an inclusive range of ports.
type PortRange struct{ First, Last uint16 }

// Compile computes the plan for the node's pods. It follows the networking.k8s.io/v1 semantics: a
// policy isolates the pods that it selects, for ingress, egress or both. Traffic is then allowed if
// any of the pod's policies allows it. Host-network pods are ignored, both as targets and as peers.
func Compile(w State) Plan {
	c := &compiler{
		plan: Plan{
			Ingress: map[netip.Addr]string{}, Egress: map[netip.Addr]string{},
			Groups: map[string]Group{}, Peers: map[string][]netip.Addr{}, Ports: map[string][]netip.AddrPort{},
		},
		namespaces: map[string]labels.Set{}, rules: map[ruleKey][]Rule{},
	}
	for _, ns := range w.Namespaces {
		c.namespaces[ns.Name] = ns.Labels
	}
	for _, p := range w.Pods {
		if addrs := addresses(p); len(addrs) > 0 {
			c.pods = append(c.pods, pod{object: p, addrs: addrs})
		}
	}
	c.readPolicies(w.Policies)
	for _, p := range c.pods {
		if p.object.Spec.NodeName != w.Node {
			continue
		}
		c.isolate(p, networkingv1.PolicyTypeIngress, c.plan.Ingress)
		c.isolate(p, networkingv1.PolicyTypeEgress, c.plan.Egress)
	}
	slices.Sort(c.plan.Problems)
	return c.plan
}

type compiler struct {
	plan       Plan
	pods       []pod
	namespaces map[string]labels.Set
	policies   []policy
	rules      map[ruleKey][]Rule
}

type pod struct {
	object *corev1.Pod
	addrs  []netip.Addr
}

type policy struct {
	object  *networkingv1.NetworkPolicy
	selects labels.Selector
}

func (p policy) key() string { return p.object.Namespace + "/" + p.object.Name }

type ruleKey struct {
	policy    string
	direction networkingv1.PolicyType
}

// addresses returns a pod's IPs in sorted order. It returns nil for host-network pods and for
// terminated pods, whose IPs may have been reused.
func addresses(p *corev1.Pod) []netip.Addr {
	if p.Spec.HostNetwork || p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed {
		return nil
	}
	var addrs []netip.Addr
	for _, ip := range p.Status.PodIPs {
		if addr, err := netip.ParseAddr(ip.IP); err == nil {
			addrs = append(addrs, addr.Unmap())
		}
	}
	slices.SortFunc(addrs, netip.Addr.Compare)
	return addrs
}

func (c *compiler) addProblem(format string, args ...any) {
	c.plan.Problems = append(c.plan.Problems, fmt.Sprintf(format, args...))
}

// readPolicies parses the policies' pod selectors and sorts the policies by namespace and name.
func (c *compiler) readPolicies(all []*networkingv1.NetworkPolicy) {
	for _, p := range all {
		selects, err := metav1.LabelSelectorAsSelector(&p.Spec.PodSelector)
		if err != nil {
			// Skip a policy with an invalid selector. The API server normally rejects these.
			c.addProblem("policy %s/%s: podSelector: %v", p.Namespace, p.Name, err)
			continue
		}
		c.policies = append(c.policies, policy{p, selects})
	}
	slices.SortFunc(c.policies, func(a, b policy) int { return strings.Compare(a.key(), b.key()) })
}

// applies reports whether a policy applies in a direction. Without policyTypes, it applies to
// ingress, and also to egress if it has egress rules.
func applies(p *networkingv1.NetworkPolicy, direction networkingv1.PolicyType) bool {
	if len(p.Spec.PolicyTypes) > 0 {
		return slices.Contains(p.Spec.PolicyTypes, direction)
	}
	return direction == networkingv1.PolicyTypeIngress || len(p.Spec.Egress) > 0
}

// isolate assigns a pod to the Group of the policies that select the pod.
func (c *compiler) isolate(p pod, direction networkingv1.PolicyType, into map[netip.Addr]string) {
	var by []policy
	for _, policy := range c.policies {
		if policy.object.Namespace == p.object.Namespace && applies(policy.object, direction) && policy.selects.Matches(labels.Set(p.object.Labels)) {
			by = append(by, policy)
		}
	}
	if len(by) == 0 {
		return
	}
	group := c.group(by, direction)
	for _, addr := range p.addrs {
		into[addr] = group
	}
}

// group returns the name of the group for a list of policies, creating the group if needed.
func (c *compiler) group(by []policy, direction networkingv1.PolicyType) string {
	g := Group{Direction: direction}
	for _, p := range by {
		g.Policies = append(g.Policies, p.key())
	}
	name := name(strings.ToLower(string(direction)), g.Policies...)
	if _, known := c.plan.Groups[name]; known {
		return name
	}
	for _, p := range by {
		g.Allow = append(g.Allow, c.rulesOf(p, direction)...)
	}
	c.plan.Groups[name] = g
	return name
}

// The name function returns an nftables object name: the kind plus a short hash of the other
// arguments. A hash is needed because nftables limits the length of names.
func name(kind string, of ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(of, "\n")))
	return kind + "-" + hex.EncodeToString(sum[:6])
}

func (c *compiler) rulesOf(p policy, direction networkingv1.PolicyType) []Rule {
	key := ruleKey{p.key(), direction}
	rules, known := c.rules[key]
	if known {
		return rules
	}
	if direction == networkingv1.PolicyTypeIngress {
		for _, r := range p.object.Spec.Ingress {
			rules = append(rules, c.allow(p, r.From, r.Ports)...)
		}
	} else {
		for _, r := range p.object.Spec.Egress {
			rules = append(rules, c.allow(p, r.To, r.Ports)...)
		}
	}
	c.rules[key] = rules
	return rules
}

// allow returns a rule for each combination of peer and port. An empty peer or port list matches
// everything. Invalid peers match nothing.
func (c *compiler) allow(p policy, from []networkingv1.NetworkPolicyPeer, to []networkingv1.NetworkPolicyPort) []Rule {
	peers := []Rule{{}}
	if len(from) > 0 {
		peers = c.peers(p, from)
	}
	ports := []Rule{{}}
	if len(to) > 0 {
		ports = c.ports(p, to)
	}
	var rules []Rule
	for _, peer := range peers {
		for _, port := range ports {
			peer.Protocol, peer.Ports, peer.Named = port.Protocol, port.Ports, port.Named
			rules = append(rules, peer)
		}
	}
	return rules
}

func (c *compiler) peers(p policy, peers []networkingv1.NetworkPolicyPeer) []Rule {
	var rules []Rule
	for _, peer := range peers {
		if peer.IPBlock != nil {
			if rule, ok := c.block(p, peer.IPBlock); ok {
				rules = append(rules, rule)
			}
			continue
		}
		set, err := c.peerSet(p.object.Namespace, peer)
		if err != nil {
			c.addProblem("policy %s: %v", p.key(), err)
			continue
		}
		rules = append(rules, Rule{Peers: set})
	}
	return rules
}

func (c *compiler) block(p policy, b *networkingv1.IPBlock) (Rule, bool) {
	block, err := netip.ParsePrefix(b.CIDR)
	if err != nil {
		c.addProblem("policy %s: ipBlock: %v", p.key(), err)
		return Rule{}, false
	}
	rule := Rule{Block: block.Masked()}
	for _, text := range b.Except {
		except, err := netip.ParsePrefix(text)
		if err != nil {
			c.addProblem("policy %s: ipBlock: except: %v", p.key(), err)
			return Rule{}, false // fail closed: the "except" CIDR is invalid
		}
		switch {
		case except.Bits() <= block.Bits() && except.Contains(block.Addr()):
			return Rule{}, false // the whole block is excluded
		case except.Addr().BitLen() == block.Addr().BitLen():
			rule.Except = append(rule.Except, except.Masked())
		}
	}
	return rule, true
}

// peerSet returns the name of the set of pods that a peer selects, creating the set if needed.
// Without a namespaceSelector, only the policy's namespace matches.
func (c *compiler) peerSet(namespace string, peer networkingv1.NetworkPolicyPeer) (string, error) {
	inNamespace := func(ns string) bool { return ns == namespace }
	scope := "in " + namespace
	if peer.NamespaceSelector != nil {
		selector, err := metav1.LabelSelectorAsSelector(peer.NamespaceSelector)
		if err != nil {
			return "", fmt.Errorf("namespaceSelector: %w", err)
		}
		scope = "of " + selector.String()
		inNamespace = func(ns string) bool {
			labels, known := c.namespaces[ns]
			return known && selector.Matches(labels)
		}
	}
	selector := labels.Everything()
	if peer.PodSelector != nil {
		var err error
		if selector, err = metav1.LabelSelectorAsSelector(peer.PodSelector); err != nil {
			return "", fmt.Errorf("podSelector: %w", err)
		}
	}
	set := name("pods", scope, selector.String())
	if _, known := c.plan.Peers[set]; known {
		return set, nil
	}
	addrs := []netip.Addr{}
	for _, p := range c.pods {
		if inNamespace(p.object.Namespace) && selector.Matches(labels.Set(p.object.Labels)) {
			addrs = append(addrs, p.addrs...)
		}
	}
	slices.SortFunc(addrs, netip.Addr.Compare)
	c.plan.Peers[set] = slices.Compact(addrs)
	return set, nil
}

// ports converts a policy's ports to rules that match any peer. The numeric ports of a protocol
// share one rule. Each named port, and each entry without a port, gets its own rule.
func (c *compiler) ports(p policy, ports []networkingv1.NetworkPolicyPort) []Rule {
	numbers := map[corev1.Protocol][]PortRange{}
	var rules []Rule
	for _, port := range ports {
		protocol := corev1.ProtocolTCP
		if port.Protocol != nil {
			protocol = *port.Protocol
		}
		switch {
		case !slices.Contains(protocols, protocol):
			c.addProblem("policy %s: unsupported protocol %q", p.key(), protocol)
		case port.Port == nil:
			rules = append(rules, Rule{Protocol: protocol})
		case port.Port.StrVal != "":
			rules = append(rules, Rule{Protocol: protocol, Named: c.portSet(protocol, port.Port.StrVal)})
		default:
			last := port.Port.IntVal
			if port.EndPort != nil {
				last = *port.EndPort
			}
			if first := port.Port.IntVal; first < 1 || last < first || last > 65535 {
				c.addProblem("policy %s: invalid port range %d-%d", p.key(), first, last)
				continue
			}
			numbers[protocol] = append(numbers[protocol], PortRange{uint16(port.Port.IntVal), uint16(last)})
		}
	}
	for _, protocol := range protocols {
		if r := numbers[protocol]; len(r) > 0 {
			rules = append(rules, Rule{Protocol: protocol, Ports: merge(r)})
		}
	}
	return rules
}

// protocols lists the protocols that NetworkPolicy supports.
var protocols = []corev1.Protocol{corev1.ProtocolTCP, corev1.ProtocolUDP, corev1.ProtocolSCTP}

// merge sorts ranges and merges adjacent and overlapping ones, since nft rejects overlaps.
func merge(ranges []PortRange) []PortRange {
	slices.SortFunc(ranges, func(a, b PortRange) int { return int(a.First) - int(b.First) })
	merged := ranges[:1]
	for _, r := range ranges[1:] {
		end := &merged[len(merged)-1]
		if int(r.First) <= int(end.Last)+1 {
			end.Last = max(end.Last, r.Last)
			continue
		}
		merged = append(merged, r)
	}
	return merged
}

// portSet returns the name of the nftables set for a named port, and creates the set if needed. The
// set holds address and port pairs. Ingress and egress share it, because a named port always refers
// to the destination pod.
func (c *compiler) portSet(protocol corev1.Protocol, port string) string {
	set := strings.ToLower(string(protocol)) + "-" + port
	if _, known := c.plan.Ports[set]; known {
		return set
	}
	places := []netip.AddrPort{}
	for _, p := range c.pods {
		for _, number := range numbers(p.object, protocol, port) {
			for _, addr := range p.addrs {
				places = append(places, netip.AddrPortFrom(addr, number))
			}
		}
	}
	slices.SortFunc(places, netip.AddrPort.Compare)
	c.plan.Ports[set] = slices.Compact(places)
	return set
}

// numbers returns the port numbers that a port name refers to in a pod. It also searches init
// containers, because sidecars can have ports.
func numbers(p *corev1.Pod, protocol corev1.Protocol, port string) []uint16 {
	var found []uint16
	for _, c := range slices.Concat(p.Spec.Containers, p.Spec.InitContainers) {
		for _, have := range c.Ports {
			if have.Name == port && cmp.Or(have.Protocol, corev1.ProtocolTCP) == protocol && have.ContainerPort > 0 && have.ContainerPort <= 65535 {
				found = append(found, uint16(have.ContainerPort))
			}
		}
	}
	return found
}
