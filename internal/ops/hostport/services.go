package hostport

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// serviceLabel is a label on a port-forwarding container. Its value is the NAMESPACE/NAME of the
// target Service, if the user named a Service.
const serviceLabel = "io.kluster.port-service"

const (
	// lookupTimeout is the timeout for the optional Service lookup in findServices.
	lookupTimeout = 5 * time.Second
	// addressPoll is the interval between checks for a Service's load balancer address.
	addressPoll = 500 * time.Millisecond
)

// service is a Service of type LoadBalancer.
type service struct {
	name  string       // NAMESPACE/NAME
	ports []int        // TCP only
	addrs []netip.Addr // empty until the Service has an address
}

// listServices returns a cluster's LoadBalancer Services.
func listServices(ctx context.Context, c *cluster.Cluster) ([]service, error) {
	if err := c.Connect(ctx); err != nil {
		return nil, err
	}
	list, err := c.Client.CoreV1().Services(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("listing Services: %w", err)
	}
	var all []service
	for _, item := range list.Items {
		if item.Spec.Type != corev1.ServiceTypeLoadBalancer {
			continue
		}
		s := service{name: item.Namespace + "/" + item.Name}
		for _, p := range item.Spec.Ports {
			if cmp.Or(p.Protocol, corev1.ProtocolTCP) == corev1.ProtocolTCP {
				s.ports = append(s.ports, int(p.Port))
			}
		}
		for _, ingress := range item.Status.LoadBalancer.Ingress {
			if addr, err := netip.ParseAddr(ingress.IP); err == nil {
				s.addrs = append(s.addrs, addr)
			}
		}
		all = append(all, s)
	}
	return all, nil
}

// serviceAddrs returns the load balancer addresses of the Service named in p. It waits until the
// addresses are assigned, because MetalLB is installed only after the first LoadBalancer Service is
// created.
func serviceAddrs(ctx context.Context, c *cluster.Cluster, p clusterconfig.ServicePort) ([]netip.Addr, error) {
	for {
		all, err := listServices(ctx, c)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(all, func(s service) bool { return s.name == p.Service.String() })
		switch {
		case i < 0:
			return nil, notALoadBalancer(ctx, c, p, all)
		case !slices.Contains(all[i].ports, p.ContainerPort):
			return nil, failure.New(fmt.Sprintf("Service %q has no TCP port %d", p.Service, p.ContainerPort), failure.Exit(failure.CodeUsage),
				failure.Hint("list its ports: kubectl get service %s -n %s", p.Service.Name, p.Service.Namespace))
		case len(all[i].addrs) > 0:
			return all[i].addrs, nil
		}
		if !wait.For(ctx, addressPoll) {
			return nil, failure.With(fmt.Errorf("waiting for Service %q to get an external IP: %w", p.Service, context.Cause(ctx)),
				failure.Hint("check its events: kubectl describe service %s -n %s", p.Service.Name, p.Service.Namespace))
		}
	}
}

func notALoadBalancer(ctx context.Context, c *cluster.Cluster, p clusterconfig.ServicePort, all []service) error {
	other, err := c.Client.CoreV1().Services(p.Service.Namespace).Get(ctx, p.Service.Name, metav1.GetOptions{})
	if err != nil {
		return failure.New(fmt.Sprintf("LoadBalancer Service %q not found", p.Service), failure.Exit(failure.CodeUsage),
			failure.Hint("only Services of type LoadBalancer can be forwarded to; the cluster has: %s", cmp.Or(names(all), "none")))
	}
	return failure.New(fmt.Sprintf("Service %q has the type %s, but a host port needs LoadBalancer", p.Service, other.Spec.Type),
		failure.Exit(failure.CodeUsage),
		failure.Hint(`change it: kubectl patch service %s -n %s -p '{"spec": {"type": "LoadBalancer"}}'`, other.Name, other.Namespace))
}

// lacksReadyPods reports whether a Service has EndpointSlices, and none of them has a ready endpoint.
func lacksReadyPods(ctx context.Context, c *cluster.Cluster, service string) bool {
	namespace, name, _ := strings.Cut(service, "/")
	list, err := c.Client.DiscoveryV1().EndpointSlices(namespace).List(ctx, metav1.ListOptions{
		LabelSelector: discoveryv1.LabelServiceName + "=" + name,
	})
	if err != nil || len(list.Items) == 0 {
		return false
	}
	endpoints := xslices.FlatMap(list.Items, func(s discoveryv1.EndpointSlice) []discoveryv1.Endpoint { return s.Endpoints })
	return !slices.ContainsFunc(endpoints, func(e discoveryv1.Endpoint) bool { return ptr.Deref(e.Conditions.Ready, true) })
}

func names(services []service) string {
	var all []string
	for _, s := range services {
		all = append(all, s.name)
	}
	return strings.Join(all, ", ")
}

// findServices fills in the Service field of each port, and warns about ports that probably do not
// reach the intended Service. It does nothing if the API server does not respond, because ports can
// be managed without the API.
func findServices(ctx context.Context, c *cluster.Cluster, ports []Info) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	all, err := listServices(ctx, c)
	if err != nil {
		return
	}
	for i, p := range ports {
		candidates := slices.DeleteFunc(slices.Clone(all), func(s service) bool { return !slices.Contains(s.ports, p.Port) })
		ports[i].Service = receiver(p.addrs, candidates)
		if text := warning(ports[i], p.Service, candidates); text != "" {
			c.Reporter.Note("WARNING: %s", text)
		}
		if service := ports[i].Service; service != "" && lacksReadyPods(ctx, c, service) {
			c.Reporter.Note("WARNING: Service %s has no ready pod; connections to %s will fail until it does", service, p.Name())
		}
	}
}

// receiver returns the name of the Service that a port forwards to, or "" if there is none. It uses
// the first address in addrs that belongs to a Service.
func receiver(addrs []netip.Addr, services []service) string {
	for _, addr := range addrs {
		if i := slices.IndexFunc(services, func(s service) bool { return slices.Contains(s.addrs, addr) }); i >= 0 {
			return services[i].name
		}
	}
	return ""
}

// warning explains why p may not reach the intended Service, or returns "". "requested" is the
// Service that the user named, if any, and "candidates" are the Services that expose the port.
func warning(p Info, requested string, candidates []service) string {
	switch {
	case requested != "" && requested != p.Service:
		return fmt.Sprintf("%s no longer forwards to Service %s, which was deleted or changed its IP or port; remove the port and add it again", p.Name(), requested)
	case requested != "":
		return ""
	case len(candidates) == 0:
		return fmt.Sprintf("no LoadBalancer Service has port %d; connections to %s will fail until one does", p.Port, p.Name())
	case len(candidates) > 1:
		return fmt.Sprintf("several Services have port %d (%s), but %s forwards to only one; to choose, run: kluster port add HOSTPORT:svc/NAMESPACE/NAME:%[1]d",
			p.Port, names(candidates), p.Name())
	case p.Service == "" && len(candidates[0].addrs) > 0:
		return fmt.Sprintf("%s does not reach Service %s: by default, only the first few load balancer IPs are tried; run: kluster port add HOSTPORT:svc/%[2]s:%d", p.Name(), candidates[0].name, p.Port)
	}
	return ""
}
