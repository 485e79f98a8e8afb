package traffic

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// checkRoutes checks that kluster's pod network has routes between the Ready nodes. The agent of a node that
// has just booted adds them only once it can list the nodes, and may be backing off.
func (w *waiter) checkRoutes(ctx context.Context, now *objects) error {
	if facts, _ := cluster.FactsOf(w.machines); facts.CNI != nodespec.OwnNetwork {
		return nil
	}
	nodes := xslices.Filter(w.machines, func(n cluster.Node) bool { return now.readyNodes[n.Name] != nil })
	return xslices.Parallel(ctx, nodes, func(ctx context.Context, n cluster.Node) error {
		var wanted []netip.Prefix
		for _, other := range nodes {
			if other.ID != n.ID {
				wanted = append(wanted, routablePodCIDRs(now.readyNodes[other.Name])...)
			}
		}
		return w.checkRoutesOf(ctx, n, wanted)
	})
}

func (w *waiter) checkRoutesOf(ctx context.Context, n cluster.Node, wanted []netip.Prefix) error {
	if len(wanted) == 0 {
		return nil
	}
	routes, err := n.Output(ctx, "ip", "route", "show", "table", "all")
	if err != nil {
		return err
	}
	for _, cidr := range wanted {
		if !strings.Contains(routes, cidr.String()+" via ") {
			return fmt.Errorf("%s has no route to the pods in %s", n.Name, cidr)
		}
	}
	return nil
}

// routablePodCIDRs returns the pod CIDRs in whose IP family the node has an address.
func routablePodCIDRs(n *corev1.Node) []netip.Prefix {
	var all []netip.Prefix
	for _, text := range n.Spec.PodCIDRs {
		cidr, err := netip.ParsePrefix(text)
		isGateway := func(a corev1.NodeAddress) bool {
			return a.Type == corev1.NodeInternalIP && strings.Contains(a.Address, ":") == cidr.Addr().Is6()
		}
		if err == nil && slices.ContainsFunc(n.Status.Addresses, isGateway) {
			all = append(all, cidr.Masked())
		}
	}
	return all
}
