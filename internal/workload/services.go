package workload

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/kube/condition"
	"github.com/kluster-project/kluster/provider"
)

// awaitServices waits until every node forwards each Service, including DNS, to its ready pods.
func (c *Check) awaitServices(ctx context.Context) error {
	if len(c.judge.expected) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, silentPatience)
	defer cancel()
	for {
		err := c.checkEndpoints(ctx)
		if err == nil {
			break
		}
		if !wait.For(ctx, pollInterval) {
			return err
		}
	}
	machines, err := cluster.Existing(ctx, c.env.Provider, c.cluster)
	if err != nil {
		return err
	}
	running := xslices.Filter(machines, func(n provider.Node) bool { return n.State == provider.StateRunning })
	return provision.WaitProxies(ctx, c.env.Provider, running)
}

// checkEndpoints returns an error if the EndpointSlice controller lags behind a pod.
func (c *Check) checkEndpoints(ctx context.Context) error {
	now, err := c.read(ctx)
	if err != nil {
		return err
	}
	services, err := c.client.CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	endpoints, err := c.client.DiscoveryV1().EndpointSlices(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for _, service := range services.Items {
		addresses := readyAddresses(&service, endpoints.Items)
		isListed := func(ip corev1.PodIP) bool { return addresses.Has(ip.IP) }
		for ref := range c.judge.expected {
			for _, pod := range now.pods[ref] {
				if selects(&service, pod) && condition.PodReady(pod) && !slices.ContainsFunc(pod.Status.PodIPs, isListed) {
					return fmt.Errorf("pod %s/%s is not an endpoint of Service %s", pod.Namespace, pod.Name, service.Name)
				}
			}
		}
	}
	return nil
}

func selects(service *corev1.Service, pod *corev1.Pod) bool {
	if service.Namespace != pod.Namespace || len(service.Spec.Selector) == 0 {
		return false
	}
	matches := labels.SelectorFromSet(service.Spec.Selector).Matches(labels.Set(pod.Labels))
	return matches && service.Spec.Type != corev1.ServiceTypeExternalName
}

func readyAddresses(service *corev1.Service, all []discoveryv1.EndpointSlice) sets.Set[string] {
	addresses := sets.New[string]()
	for _, slice := range all {
		if slice.Namespace != service.Namespace || slice.Labels[discoveryv1.LabelServiceName] != service.Name {
			continue
		}
		for _, e := range slice.Endpoints {
			if e.Conditions.Ready == nil || *e.Conditions.Ready {
				addresses.Insert(e.Addresses...)
			}
		}
	}
	return addresses
}
