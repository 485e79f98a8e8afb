package faultspec

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// PodTraffic tells a node which traffic a fault of pods affects.
type PodTraffic struct {
	// APIServers are the addresses of the control plane nodes, if the API server is a peer.
	APIServers []netip.Addr `json:"apiServers,omitempty"`
	// Nodes are the addresses of all nodes.
	Nodes []netip.Addr `json:"nodes,omitempty"`
	Tags  Tags         `json:"tags"`
	// Local describes the node's own pods. The node keeps it up to date.
	Local *Sides `json:"local,omitempty"`

	// Targets and Peers replace Local for older node images, which filter by fixed addresses.
	Targets []netip.Addr `json:"targets,omitempty"`
	Peers   []netip.Addr `json:"peers,omitempty"`
	// Untagged is true if the node must recognize peers by the addresses in Peers. See CannotTag.
	Untagged bool `json:"untagged,omitempty"`
}

// CannotTag is a node's reason to refuse a fault that would work with PodTraffic.Untagged. Newer kernels
// refuse to rewrite headers in a user namespace (Linux commit 968cc2c96390).
const CannotTag = "the kernel does not let this node tag packets"

// Tags are the DSCP bits that identify packets from a fault's targets and from its peers. Unlike the
// sender's address, they survive a NodePort. A tag is zero if the fault does not need it.
type Tags struct {
	Targets uint8 `json:"targets,omitempty"`
	Peers   uint8 `json:"peers,omitempty"`
}

// AllTags has all bits of the DSCP field.
const AllTags uint8 = 0x3f

// Bits returns both tags.
func (t Tags) Bits() uint8 { return t.Targets | t.Peers }

// Sides sorts pods by their part in a fault.
type Sides struct {
	Targets Side `json:"targets"`
	Peers   Side `json:"peers"`
	// Known are the addresses of all pods, including those on neither side.
	Known []netip.Addr `json:"known,omitempty"`
	// OnHost names the selected pods on the host network, whose packets are their node's.
	OnHost []string `json:"onHost,omitempty"`
}

// Side holds the target pods or the peer pods of a fault.
type Side struct {
	// Names are in the form "namespace/name".
	Names []string     `json:"names,omitempty"`
	Addrs []netip.Addr `json:"addrs,omitempty"`
	// Starting is true if a pod has not reported its addresses. It may already be running.
	Starting bool `json:"starting,omitempty"`
}

// HasPeerPods reports whether pods are among the peers of a fault of pods.
func HasPeerPods(params map[string]string) bool {
	return params[ParamFromPods] != "" || params[ParamFrom] == ""
}

// HasPeerAPI reports whether the API server is among the peers of a fault of pods.
func HasPeerAPI(params map[string]string) bool {
	return params[ParamFrom] == APIServer || params[ParamFromPods] == ""
}

// Directions reports whether a fault of pods affects packets to its targets, and from them.
func (a Active) Directions() (in, out bool) {
	direction := a.Params[ParamDirection]
	return direction != Out, direction != In && a.Kind != Latency
}

// SidesOf sorts pods by a fault's parameters, which must be valid. A target is never a peer.
func SidesOf(pods []*corev1.Pod, params map[string]string) Sides {
	var s Sides
	allArePeers := HasPeerPods(params) && params[ParamFromPods] == ""
	for _, pod := range pods {
		if pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
			continue
		}
		target := Selects(params[ParamPods], pod)
		peer := Selects(params[ParamFromPods], pod)
		if pod.Spec.HostNetwork {
			if target || peer || allArePeers && pod.Namespace != "kube-system" {
				s.OnHost = append(s.OnHost, pod.Namespace+"/"+pod.Name)
			}
			continue
		}
		s.Known = append(s.Known, addrsOf(pod)...)
		if target {
			s.Targets.add(pod)
		} else if peer || allArePeers {
			s.Peers.add(pod)
		}
	}
	return s
}

// KeepDeleted adds the addresses of deleted pods to their earlier side, until other pods get them. A
// pod that is deleted by force keeps running for a while.
func (s *Sides) KeepDeleted(earlier Sides) {
	deleted := func(side Side) []netip.Addr {
		return slices.DeleteFunc(slices.Clone(side.Addrs), func(a netip.Addr) bool { return slices.Contains(s.Known, a) })
	}
	s.Targets.Addrs = append(s.Targets.Addrs, deleted(earlier.Targets)...)
	s.Peers.Addrs = append(s.Peers.Addrs, deleted(earlier.Peers)...)
}

func (s *Side) add(pod *corev1.Pod) {
	addrs := addrsOf(pod)
	s.Names = append(s.Names, pod.Namespace+"/"+pod.Name)
	s.Addrs = append(s.Addrs, addrs...)
	s.Starting = s.Starting || len(addrs) == 0
}

// Selects reports whether a parameter selects a pod. An empty one selects nothing.
func Selects(param string, pod *corev1.Pod) bool {
	p, err := ParsePods(param)
	if err != nil || p.Namespace != pod.Namespace {
		return false
	}
	if p.Name != "" {
		return p.Name == pod.Name
	}
	selector, err := labels.Parse(p.Selector)
	return err == nil && selector.Matches(labels.Set(pod.Labels))
}

func addrsOf(pod *corev1.Pod) []netip.Addr {
	var addrs []netip.Addr
	for _, ip := range pod.Status.PodIPs {
		if addr, err := netip.ParseAddr(ip.IP); err == nil {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}
