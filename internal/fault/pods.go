package fault

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiaccess"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/fault/faultspec"
	"github.com/kluster-project/kluster/provider"
)

// podTraffic holds the traffic that a fault affects, by the name of each node that has target pods.
type podTraffic map[string]*faultspec.PodTraffic

func (t podTraffic) nodes() []string { return slices.Sorted(maps.Keys(t)) }

// findPodTraffic looks up the current addresses of a fault's target pods and their peers.
func findPodTraffic(ctx context.Context, env *cluster.Env, name string, machines []provider.Node, params map[string]string) (podTraffic, error) {
	client, _, err := apiaccess.Clients(ctx, env, name)
	if err != nil {
		return nil, err
	}
	members, err := apiservers.Members(ctx, env.Provider, xslices.Filter(machines, cluster.IsControlPlane))
	if err != nil {
		return nil, err
	}
	apiServers := xslices.FlatMap(members, func(m apiservers.Member) []netip.Addr { return m.Addrs })
	return trafficOf(ctx, client, apiServers, params)
}

func trafficOf(ctx context.Context, client kubernetes.Interface, apiServers []netip.Addr, params map[string]string) (podTraffic, error) {
	targets, err := selectPods(ctx, client, params[faultspec.ParamPods])
	if err != nil {
		return nil, err
	}
	var peers []corev1.Pod
	fromAPI := params[faultspec.ParamFrom] == faultspec.APIServer
	switch fromPods := params[faultspec.ParamFromPods]; {
	case fromPods != "":
		peers, err = selectPods(ctx, client, fromPods)
	case !fromAPI: // no peers were given
		peers, err = listPods(ctx, client, faultspec.Pods{})
		fromAPI = true
	}
	if err != nil {
		return nil, err
	}
	if !fromAPI {
		apiServers = nil
	}
	peerAddrs := addrsOfOthers(peers, targets)
	if len(peerAddrs)+len(apiServers) == 0 {
		return nil, &cluster.InputError{Err: errors.New("a network fault needs at least one peer besides its target pods")}
	}

	traffic := podTraffic{}
	for _, pod := range targets {
		node := pod.Spec.NodeName
		if traffic[node] == nil {
			traffic[node] = &faultspec.PodTraffic{Peers: peerAddrs, APIServers: apiServers}
		}
		traffic[node].Targets = append(traffic[node].Targets, addrsOfPod(pod)...)
	}
	return traffic, nil
}

// selectPods returns the pods that a parameter selects. It fails if there are none.
func selectPods(ctx context.Context, client kubernetes.Interface, param string) ([]corev1.Pod, error) {
	selected, err := faultspec.ParsePods(param)
	if err != nil {
		return nil, err
	}
	pods, err := listPods(ctx, client, selected)
	if err != nil {
		return nil, err
	}
	if len(pods) == 0 {
		return nil, failure.New(fmt.Sprintf("no running pod with its own IP address matches %s", param), failure.Exit(failure.CodeUsage),
			failure.Hint("list the pods: kubectl get pods --namespace %s --show-labels -o wide", selected.Namespace))
	}
	return pods, nil
}

// listPods skips pods on the host network, because a fault would affect their whole node.
func listPods(ctx context.Context, client kubernetes.Interface, selected faultspec.Pods) ([]corev1.Pod, error) {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	list, err := client.CoreV1().Pods(selected.Namespace).List(ctx, metav1.ListOptions{LabelSelector: selected.Selector})
	if err != nil {
		return nil, fmt.Errorf("listing pods: %w", err)
	}
	return xslices.Filter(list.Items, func(pod corev1.Pod) bool {
		finished := pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
		hasAddress := len(pod.Status.PodIPs) > 0 && !pod.Spec.HostNetwork && !finished
		return hasAddress && (selected.Name == "" || selected.Name == pod.Name)
	}), nil
}

// addrsOfOthers returns the addresses of the pods that are not targets.
func addrsOfOthers(pods, targets []corev1.Pod) []netip.Addr {
	targetAddrs := xslices.FlatMap(targets, addrsOfPod)
	return xslices.Filter(xslices.FlatMap(pods, addrsOfPod), func(a netip.Addr) bool { return !slices.Contains(targetAddrs, a) })
}

func addrsOfPod(pod corev1.Pod) []netip.Addr {
	var addrs []netip.Addr
	for _, ip := range pod.Status.PodIPs {
		if addr, err := netip.ParseAddr(ip.IP); err == nil {
			addrs = append(addrs, addr)
		}
	}
	return addrs
}
