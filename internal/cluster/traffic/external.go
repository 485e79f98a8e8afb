package traffic

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// This file checks the ways into the cluster, from containers on its network that are not nodes.

const (
	// connectOptions gives the kernel its three seconds to find that nobody announces an address.
	connectOptions = ",connect-timeout=4"
	// After maxTimeouts, an address counts as blocked on purpose, as by a pod network's own kind of policy.
	maxTimeouts = 3
)

// checkAddresses connects once to each TCP port of the LoadBalancer Services that have ready pods.
func (w *waiter) checkAddresses(ctx context.Context, now *objects) error {
	from, found := xslices.Find(w.machines, cluster.Node.IsLoadBalancer)
	if !found || from.Service != "" { // in a host cluster, it cannot run commands
		return nil
	}
	services := xslices.Filter(now.services, service.isExternal)
	if len(services) == 0 {
		return nil
	}
	facts, err := cluster.FactsOf(w.machines)
	if err != nil {
		return err
	}
	listing, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	policies, err := w.Client.NetworkingV1().NetworkPolicies(metav1.NamespaceAll).List(listing, metav1.ListOptions{})
	if err != nil {
		return fmt.Errorf("listing NetworkPolicies: %w", err)
	}
	addrs := xslices.FlatMap(services, func(s service) []netip.AddrPort {
		return s.openAddresses(facts.Subnets, now.pods[s.Namespace], policies.Items)
	})
	addrs = xslices.Filter(addrs, func(addr netip.AddrPort) bool {
		return !w.reached.Has(addr) && w.timeouts[addr] < maxTimeouts
	})
	results := xslices.ParallelMap(addrs, func(addr netip.AddrPort) error {
		return from.Run(ctx, "socat", "-u", "/dev/null", "TCP:"+addr.String()+connectOptions)
	})
	for i, result := range results {
		switch {
		case result == nil:
			w.reached.Insert(addrs[i])
			continue
		case strings.Contains(result.Error(), "Connection refused"): // by the pod, since kube-proxy is up to date
			continue
		case strings.Contains(result.Error(), "Connection timed out"):
			w.timeouts[addrs[i]]++
		}
		err = fmt.Errorf("the LoadBalancer address %s is not reachable", addrs[i])
	}
	return err
}

func (s service) isExternal() bool {
	hasAddress := len(s.Status.LoadBalancer.Ingress) > 0
	return hasAddress && len(s.readyEndpoints()) > 0 && len(s.Spec.LoadBalancerSourceRanges) == 0
}

// openAddresses returns a Service's TCP addresses in the subnets, except those that a policy closes to them.
func (s service) openAddresses(
	subnets []netip.Prefix, pods []*corev1.Pod, policies []networkingv1.NetworkPolicy,
) []netip.AddrPort {
	pods = xslices.Filter(pods, s.forwardsTo)
	var all []netip.AddrPort
	for _, ingress := range s.Status.LoadBalancer.Ingress {
		addr, _ := netip.ParseAddr(ingress.IP) // no subnet contains the zero address
		subnet, found := xslices.Find(subnets, func(p netip.Prefix) bool { return p.Contains(addr) })
		if !found {
			continue
		}
		for _, port := range s.Spec.Ports {
			p := probe{from: subnet, port: port.TargetPort}
			drops := func(pod *corev1.Pod) bool { return !p.reaches(pod, policies) }
			if port.Protocol == corev1.ProtocolTCP && !slices.ContainsFunc(pods, drops) {
				all = append(all, withPort(addr, port.Port))
			}
		}
	}
	return all
}

func (s service) forwardsTo(pod *corev1.Pod) bool {
	return slices.ContainsFunc(s.readyEndpoints(), func(e discoveryv1.Endpoint) bool {
		return slices.Contains(pod.Status.PodIPs, corev1.PodIP{IP: e.Addresses[0]})
	})
}

// checkHostPorts checks that haproxy has noticed the reachable addresses. Until then, it closes connections.
func (w *waiter) checkHostPorts(ctx context.Context, _ *objects) error {
	if len(w.reached) == 0 {
		return nil
	}
	added, err := cluster.PortMachines(ctx, w.Env, w.Name)
	if err != nil {
		return err
	}
	forwarders := xslices.Filter(slices.Concat(apiservers.Balancers(w.machines), added), hasHostPorts)
	return xslices.Parallel(ctx, forwarders, func(ctx context.Context, n cluster.Node) error {
		var table strings.Builder
		err := n.Exec(ctx, provider.Command{
			Args:   []string{"socat", "-t", "5", "-", "UNIX-CONNECT:" + loadbalancer.Socket},
			Stdin:  strings.NewReader("show servers state\n"),
			Stdout: &table,
		})
		if err != nil {
			return err
		}
		if addr, found := failingServers(table.String()).Intersection(w.reached).PopAny(); found {
			return fmt.Errorf("the host port of %s does not forward to %s yet", n.Name, addr)
		}
		return nil
	})
}

func hasHostPorts(n cluster.Node) bool {
	isForService := func(p provider.Port) bool { return p.NodePort == nodespec.FirstServicePort }
	return n.IsRunning() && slices.ContainsFunc(n.Ports, isForService)
}

// failingServers returns the servers in haproxy's table that have not passed their last check.
func failingServers(table string) sets.Set[netip.AddrPort] {
	const (
		addressColumn, resultColumn, portColumn = 4, 11, 18

		passed = "3"
	)
	failing := sets.New[netip.AddrPort]()
	for line := range strings.Lines(table) {
		columns := strings.Fields(line)
		if len(columns) <= portColumn || columns[resultColumn] == passed {
			continue
		}
		if addr, err := netip.ParseAddrPort(net.JoinHostPort(columns[addressColumn], columns[portColumn])); err == nil {
			failing.Insert(addr)
		}
	}
	return failing
}
