package traffic

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// objects holds what the API says about Services at one moment.
type objects struct {
	services []service
	// pods is keyed by namespace.
	pods map[string][]*corev1.Pod
	// readyNodes ignores taints, because the node controller can taint a new node after it has become Ready.
	readyNodes map[string]*corev1.Node
}

// service is a Service with its EndpointSlices.
type service struct {
	*corev1.Service
	slices []discoveryv1.EndpointSlice
}

func (s service) String() string { return "Service " + s.Namespace + "/" + s.Name }

func read(ctx context.Context, client kubernetes.Interface) (*objects, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	nodes, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: nodespec.RealNodes})
	if err != nil {
		return nil, fmt.Errorf("listing nodes: %w", err)
	}
	pods, err := client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("listing pods: %w", err)
	}
	now := &objects{pods: map[string][]*corev1.Pod{}, readyNodes: map[string]*corev1.Node{}}
	for _, n := range nodes.Items {
		if readiness.NodeSaysReady(&n) {
			now.readyNodes[n.Name] = &n
		}
	}
	for _, pod := range pods.Items {
		now.pods[pod.Namespace] = append(now.pods[pod.Namespace], &pod)
	}
	now.services, err = readServices(ctx, client)
	return now, err
}

// checkTaints checks that the node controller has noticed the Ready nodes.
func checkTaints(_ context.Context, now *objects) error {
	for name, n := range now.readyNodes {
		if why := readiness.NodeNotReady(n); why != "" {
			return fmt.Errorf("%s: %s", name, why)
		}
	}
	return nil
}

func readServices(ctx context.Context, client kubernetes.Interface) ([]service, error) {
	services, err := client.CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("listing Services: %w", err)
	}
	endpoints, err := client.DiscoveryV1().EndpointSlices(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("listing EndpointSlices: %w", err)
	}
	byService := map[string][]discoveryv1.EndpointSlice{}
	for _, slice := range endpoints.Items {
		key := slice.Namespace + "/" + slice.Labels[discoveryv1.LabelServiceName]
		byService[key] = append(byService[key], slice)
	}
	var all []service
	for _, s := range services.Items {
		if s.Spec.Type != corev1.ServiceTypeExternalName {
			all = append(all, service{Service: &s, slices: byService[s.Namespace+"/"+s.Name]})
		}
	}
	return all, nil
}

func isReady(e discoveryv1.Endpoint) bool { return ptr.Deref(e.Conditions.Ready, true) }

func (s service) readyEndpoints() []discoveryv1.Endpoint {
	var ready []discoveryv1.Endpoint
	for _, slice := range s.slices {
		ready = append(ready, xslices.Filter(slice.Endpoints, isReady)...)
	}
	return ready
}

// checkEndpoints compares the EndpointSlices with the pods.
func checkEndpoints(_ context.Context, now *objects) error {
	for _, s := range now.services {
		if len(s.Spec.Selector) == 0 {
			continue
		}
		if err := s.checkEndpoints(now); err != nil {
			return err
		}
	}
	return nil
}

func (s service) checkEndpoints(now *objects) error {
	listed := sets.New[string]()
	stale := sets.New[string]()
	for _, e := range s.readyEndpoints() {
		listed.Insert(e.Addresses...)
		if e.TargetRef != nil && e.TargetRef.Kind == "Pod" {
			stale.Insert(e.Addresses...)
		}
	}
	selector := labels.SelectorFromSet(s.Spec.Selector)
	for _, pod := range now.pods[s.Namespace] {
		addresses := xslices.Map(pod.Status.PodIPs, func(ip corev1.PodIP) string { return ip.IP })
		serves := readiness.PodReady(pod) && pod.DeletionTimestamp == nil
		if serves || s.Spec.PublishNotReadyAddresses {
			stale.Delete(addresses...)
		}
		isExpected := serves && now.readyNodes[pod.Spec.NodeName] != nil && selector.Matches(labels.Set(pod.Labels))
		if isExpected && !listed.HasAny(addresses...) {
			return fmt.Errorf("pod %s is not yet an endpoint of %s", pod.Name, s)
		}
	}
	if len(stale) > 0 {
		return fmt.Errorf("%s still has the endpoint %s, which is not a ready pod", s, sets.List(stale)[0])
	}
	return nil
}
