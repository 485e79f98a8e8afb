package traffic

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/apicall"
)

const (
	proxyName = "kube-proxy"
	// otherProxyLabel marks a Service that kube-proxy ignores.
	otherProxyLabel = "service.kubernetes.io/service-proxy-name"
)

// checkProxies compares the rules in each node's kernel with the EndpointSlices.
func (w *waiter) checkProxies(ctx context.Context, now *objects) error {
	name, err := proxyMode(ctx, w.Client)
	if err != nil {
		return apicall.Ignore(err, apierrors.IsNotFound)
	}
	mode, known := proxyModes[name]
	if !known {
		return nil
	}
	want := expect(now.services)
	nodes := xslices.Filter(w.behind, func(n cluster.Node) bool { return now.readyNodes[n.Name] != nil })
	results := xslices.ParallelMap(nodes, func(n cluster.Node) error {
		text, err := n.Output(ctx, mode.command...)
		if err != nil {
			return err
		}
		return want.compare(mode.parse(text))
	})
	w.behind = nil
	for i, result := range results {
		if result != nil {
			w.behind = append(w.behind, nodes[i])
			err = fmt.Errorf("kube-proxy on %s: %w", nodes[i].Name, result)
		}
	}
	return err
}

// proxyMode returns kube-proxy's mode, or "" if it runs on no node.
func proxyMode(ctx context.Context, client kubernetes.Interface) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	set, err := client.AppsV1().DaemonSets(metav1.NamespaceSystem).Get(ctx, proxyName, metav1.GetOptions{})
	if err != nil {
		return "", err
	}
	if set.Status.ObservedGeneration > 0 && set.Status.DesiredNumberScheduled == 0 {
		return "", nil
	}
	files, err := client.CoreV1().ConfigMaps(metav1.NamespaceSystem).Get(ctx, proxyName, metav1.GetOptions{})
	if err != nil {
		return "", err
	}
	var config struct{ Mode string }
	if err := yaml.Unmarshal([]byte(files.Data["config.conf"]), &config); err != nil {
		return "", fmt.Errorf("reading kube-proxy's configuration: %w", err)
	}
	return cmp.Or(config.Mode, "iptables"), nil
}

// route is a way from a port of a ClusterIP to an endpoint.
type route struct {
	service  service
	from, to netip.AddrPort
}

// expectation describes the rules of a node that is up to date.
type expectation struct {
	// needed holds the routes that every node has.
	needed []route
	// allowed holds the endpoints to which a node may forward.
	allowed sets.Set[netip.AddrPort]
}

func expect(services []service) expectation {
	want := expectation{allowed: sets.New[netip.AddrPort]()}
	for _, s := range services {
		_, hasOtherProxy := s.Labels[otherProxyLabel]
		staysOnNode := ptr.Deref(s.Spec.InternalTrafficPolicy, "") == corev1.ServiceInternalTrafficPolicyLocal
		isLocal := staysOnNode || s.Spec.ExternalTrafficPolicy == corev1.ServiceExternalTrafficPolicyLocal
		// A node that has no ready endpoint to choose uses terminating ones.
		usesTerminating := isLocal || len(s.readyEndpoints()) == 0
		for _, slice := range s.slices {
			for _, e := range slice.Endpoints {
				routes := s.routesTo(e, slice.Ports)
				if isReady(e) || usesTerminating && ptr.Deref(e.Conditions.Serving, false) {
					want.allowed.Insert(xslices.Map(routes, func(r route) netip.AddrPort { return r.to })...)
				}
				if isReady(e) && e.Hints == nil && !staysOnNode && !hasOtherProxy {
					want.needed = append(want.needed, routes...)
				}
			}
		}
	}
	return want
}

func (s service) routesTo(e discoveryv1.Endpoint, ports []discoveryv1.EndpointPort) []route {
	to, err := netip.ParseAddr(e.Addresses[0]) // the API requires one, and kube-proxy ignores the others
	if err != nil {
		return nil
	}
	var routes []route
	for _, clusterIP := range s.Spec.ClusterIPs {
		from, err := netip.ParseAddr(clusterIP)
		if err != nil || from.Is4() != to.Is4() {
			continue
		}
		for _, port := range s.Spec.Ports {
			target, _ := xslices.Find(ports, func(p discoveryv1.EndpointPort) bool {
				return ptr.Deref(p.Name, "") == port.Name && ptr.Deref(p.Protocol, "") == port.Protocol
			})
			if target.Port != nil {
				routes = append(routes, route{service: s, from: withPort(from, port.Port), to: withPort(to, *target.Port)})
			}
		}
	}
	return routes
}

func withPort(addr netip.Addr, port int32) netip.AddrPort {
	return netip.AddrPortFrom(addr, uint16(port))
}

func (want expectation) compare(got rules) error {
	for _, r := range want.needed {
		if !got.services.Has(r.from) || !got.endpoints.Has(r.to) {
			return fmt.Errorf("%s does not forward to %s yet", r.service, r.to)
		}
	}
	if old, found := got.endpoints.Difference(want.allowed).PopAny(); found {
		return fmt.Errorf("a Service still forwards to %s, which is not a ready endpoint", old)
	}
	return nil
}
