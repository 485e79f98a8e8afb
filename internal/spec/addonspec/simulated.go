package addonspec

import (
	"fmt"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// kwok identifies its nodes by this annotation. The nodes' taint uses the same key and value.
const kwokKey, kwokValue = "kwok.x-k8s.io/node", "fake"

// SimulatedNode returns the Node object of the simulated node with the given number.
func (v Values) SimulatedNode(number int) *corev1.Node {
	name := fmt.Sprintf("%s-simulated-%d", v.Cluster, number)
	size := corev1.ResourceList{
		corev1.ResourceCPU:              resource.MustParse("32"),
		corev1.ResourceMemory:           resource.MustParse("256Gi"),
		corev1.ResourceEphemeralStorage: resource.MustParse("1Ti"),
		corev1.ResourcePods:             resource.MustParse("110"),
	}
	ranges := upperHalves(v.PodSubnets)
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{
			Name:        name,
			Annotations: map[string]string{kwokKey: kwokValue},
			// Omit the kubernetes.io/os label to keep DaemonSets such as kube-proxy off the node. They
			// tolerate every taint, but require that label.
			Labels: map[string]string{
				nodespec.SimulatedLabel:          nodespec.SimulatedValue,
				corev1.LabelHostname:             name,
				corev1.LabelNodeExcludeBalancers: "",
			},
		},
		Spec: corev1.NodeSpec{
			Taints:  []corev1.Taint{{Key: kwokKey, Value: kwokValue, Effect: corev1.TaintEffectNoSchedule}},
			PodCIDR: ranges[0], PodCIDRs: ranges,
		},
		Status: corev1.NodeStatus{
			Capacity: size, Allocatable: size,
			// Set the version explicitly, because "kubeadm upgrade" cannot parse kwok's default.
			NodeInfo: corev1.NodeSystemInfo{KubeletVersion: v.Kubernetes},
		},
	}
}

// upperHalves returns the upper half of each pod subnet. All simulated nodes share these as their
// pod CIDRs, so that they do not use up the CIDRs that real nodes need. A range outside the pod
// subnets would not work: kube-controller-manager would fail on its next start.
func upperHalves(subnets []netip.Prefix) []string {
	var halves []string
	for _, s := range subnets {
		raw := s.Addr().AsSlice()
		raw[s.Bits()/8] |= 0x80 >> (s.Bits() % 8)
		first, _ := netip.AddrFromSlice(raw)
		halves = append(halves, netip.PrefixFrom(first, s.Bits()+1).String())
	}
	return halves
}
