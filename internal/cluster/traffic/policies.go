package traffic

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
)

// This file decides whether NetworkPolicies let kluster's probe reach a pod. A dropped probe would cost
// its timeout, and the evidence would blame the policy for it.

// probe is a TCP connection to a Service's target port. Its source is the load balancer's container or,
// after masquerading, any node, so only the subnet is known.
type probe struct {
	from netip.Prefix
	port intstr.IntOrString
}

// reaches reports whether the policies admit the probe to a pod.
func (p probe) reaches(pod *corev1.Pod, policies []networkingv1.NetworkPolicy) bool {
	isIsolated := false
	for _, policy := range policies {
		if !isolates(policy, pod) {
			continue
		}
		isIsolated = true
		for _, rule := range policy.Spec.Ingress {
			if p.matchesSource(rule.From) && p.matchesPort(rule.Ports, pod) {
				return true
			}
		}
	}
	return !isIsolated
}

func isolates(policy networkingv1.NetworkPolicy, pod *corev1.Pod) bool {
	isForIngress := slices.Contains(policy.Spec.PolicyTypes, networkingv1.PolicyTypeIngress)
	if !isForIngress || policy.Namespace != pod.Namespace || pod.Spec.HostNetwork {
		return false
	}
	selector, err := metav1.LabelSelectorAsSelector(&policy.Spec.PodSelector)
	return err == nil && selector.Matches(labels.Set(pod.Labels))
}

func (p probe) matchesSource(peers []networkingv1.NetworkPolicyPeer) bool {
	overlaps := func(cidr string) bool {
		block, err := netip.ParsePrefix(cidr)
		return err == nil && block.Overlaps(p.from)
	}
	return len(peers) == 0 || slices.ContainsFunc(peers, func(peer networkingv1.NetworkPolicyPeer) bool {
		if peer.IPBlock == nil || slices.ContainsFunc(peer.IPBlock.Except, overlaps) {
			return false
		}
		block, err := netip.ParsePrefix(peer.IPBlock.CIDR)
		return err == nil && block.Overlaps(p.from) && block.Bits() <= p.from.Bits()
	})
}

func (p probe) matchesPort(ports []networkingv1.NetworkPolicyPort, pod *corev1.Pod) bool {
	target := portNumber(p.port, pod)
	return len(ports) == 0 || slices.ContainsFunc(ports, func(port networkingv1.NetworkPolicyPort) bool {
		if ptr.Deref(port.Protocol, corev1.ProtocolTCP) != corev1.ProtocolTCP {
			return false
		}
		if port.Port == nil {
			return true
		}
		first := portNumber(*port.Port, pod)
		return first <= target && target <= ptr.Deref(port.EndPort, first)
	})
}

// portNumber returns 0 for a name that the pod does not have.
func portNumber(port intstr.IntOrString, pod *corev1.Pod) int32 {
	if port.Type == intstr.Int {
		return port.IntVal
	}
	for _, c := range slices.Concat(pod.Spec.Containers, pod.Spec.InitContainers) {
		for _, named := range c.Ports {
			if named.Name == port.StrVal {
				return named.ContainerPort
			}
		}
	}
	return 0
}
