package addons

import (
	"fmt"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/nodespec"
)

// The annotation by which kwok finds its nodes; their taint is the same.
const kwokKey, kwokValue = "kwok.x-k8s.io/node", "fake"

// SimulatedNode is the simulated node of that number.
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
			// No kubernetes.io/os: kube-proxy and its like tolerate every taint, but ask for that.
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
			// kubeadm upgrade cannot parse the version that kwok would write.
			NodeInfo: corev1.NodeSystemInfo{KubeletVersion: v.Kubernetes},
		},
	}
}

// upperHalves are the pod ranges that all simulated nodes share. Nodes without a range would
// each be given one, until none is left for real nodes; with one outside of the pod subnets,
// the controller manager would not start again.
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
