package kubernetes

import (
	"context"
	"math/rand/v2"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// peersService is the name of the headless Service that nodes use to discover each other. The
// ConfigMap that describes the cluster's network has the same name.
const peersService = "nodes"

// Networks implements provider.Provider.
func (p *Provider) Networks(ctx context.Context, sel provider.Selector) ([]provider.Network, error) {
	all, err := p.records(ctx, sel)
	var networks []provider.Network
	for _, r := range all {
		if r.isNetwork() {
			networks = append(networks, r.network())
		}
	}
	return networks, explain(err, "listing networks")
}

func (r *record) network() provider.Network {
	return provider.Network{ID: r.id(), Name: r.Name, Labels: r.Labels, Subnets: r.Subnets}
}

// CreateNetwork implements provider.Provider. Each network is a separate overlay, so subnets never
// conflict. Each also gets a random VXLAN network identifier (VNI), so that a pod that reuses an IP
// address drops packets meant for another cluster.
func (p *Provider) CreateNetwork(ctx context.Context, spec provider.NetworkSpec) (provider.Network, error) {
	r := &record{Name: spec.Name, Labels: spec.Labels, Subnets: spec.Subnets, VNI: 1 + rand.IntN(1<<24-1)}
	err := p.createRecord(ctx, r, peersService)
	if err == nil {
		err = p.createNetworkObjects(ctx, r)
	}
	return r.network(), explain(err, "creating network %q", spec.Name)
}

func (p *Provider) createNetworkObjects(ctx context.Context, r *record) error {
	ns, create := r.at.Namespace, metav1.CreateOptions{}
	if _, err := p.api.CoreV1().Services(ns).Create(ctx, r.peers(), create); err != nil {
		return err
	}
	if _, err := p.api.NetworkingV1().NetworkPolicies(ns).Create(ctx, r.isolation(), create); err != nil {
		return err
	}
	_, err := p.api.PolicyV1().PodDisruptionBudgets(ns).Create(ctx, r.budget(), create)
	return err
}

// Pod label selectors.
var (
	allNodes      = map[string]string{managedLabel: managedBy}
	controlPlanes = map[string]string{managedLabel: managedBy, nodespec.LabelRole: string(nodespec.RoleControlPlane)}
)

// peers returns the headless Service through which nodes discover each other. It includes unready
// pods, because etcd members must find each other before any of them is ready.
func (r *record) peers() *corev1.Service {
	return &corev1.Service{ObjectMeta: r.meta(), Spec: corev1.ServiceSpec{
		ClusterIP: corev1.ClusterIPNone, PublishNotReadyAddresses: true, Selector: allNodes, IPFamilies: []corev1.IPFamily{corev1.IPv4Protocol},
	}}
}

// isolation returns a NetworkPolicy that blocks traffic from other namespaces, except to the API
// server port. The policy is needed because the overlay network has no authentication.
func (r *record) isolation() *networkingv1.NetworkPolicy {
	return &networkingv1.NetworkPolicy{ObjectMeta: r.meta(), Spec: networkingv1.NetworkPolicySpec{
		PodSelector: metav1.LabelSelector{MatchLabels: allNodes},
		Ingress: []networkingv1.NetworkPolicyIngressRule{
			{From: []networkingv1.NetworkPolicyPeer{{PodSelector: &metav1.LabelSelector{}}}},
			{Ports: []networkingv1.NetworkPolicyPort{{Port: new(intstr.FromInt32(nodespec.APIServerPort))}}},
		},
	}}
}

// budget returns a PodDisruptionBudget, so that draining host nodes evicts only one control plane
// at a time. Unhealthy pods can always be evicted, so a broken test cluster never blocks a drain.
func (r *record) budget() *policyv1.PodDisruptionBudget {
	return &policyv1.PodDisruptionBudget{ObjectMeta: r.meta(), Spec: policyv1.PodDisruptionBudgetSpec{
		Selector: &metav1.LabelSelector{MatchLabels: controlPlanes}, MaxUnavailable: new(intstr.FromInt32(1)),
		UnhealthyPodEvictionPolicy: new(policyv1.AlwaysAllow),
	}}
}

// onNetwork returns the startup config of a node's pod, with the VXLAN network settings filled in.
func (p *Provider) onNetwork(ctx context.Context, r *record) (nodespec.Pod, error) {
	pod := *r.Pod
	if r.Network == "" {
		return pod, nil
	}
	network, err := p.find(ctx, r.at.Namespace+"/"+peersService)
	if err != nil {
		return pod, err
	}
	for _, addr := range r.Addrs {
		for _, subnet := range network.Subnets {
			if subnet.Contains(addr) {
				pod.Addrs, pod.VNI, pod.Peers = append(pod.Addrs, netip.PrefixFrom(addr, subnet.Bits())), network.VNI, peersService
			}
		}
	}
	return pod, nil
}
