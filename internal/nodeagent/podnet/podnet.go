// Package podnet implements a node's default pod network. It watches the nodes' pod CIDRs and keeps
// three things up to date: routes, nftables rules and the CIDR file that the CNI plugin waits for.
// It reacts to changes and resyncs periodically.
package podnet

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/nodeagent/kube"
)

// resync is how often all state is reapplied, to undo external changes.
const resync = 30 * time.Second

// Host applies network state to the node. Each method takes the full desired state and must be
// idempotent.
type Host interface {
	// Publish makes the node's pod CIDRs available to the CNI plugin.
	Publish(ranges []netip.Prefix) error
	// Route replaces the pod network's routes.
	Route(routes []Route) error
	// Filter applies the nftables rules.
	Filter(ctx context.Context, rules string) error
}

// Route is a route to a pod CIDR through a node.
type Route struct {
	Dst netip.Prefix
	Via netip.Addr
}

// Service maintains the pod network's routes and nftables rules on one node.
type Service struct {
	// Name is the node's name.
	Name string
	// Pods and Services are the cluster-wide pod CIDRs and Service CIDRs.
	Pods, Services []netip.Prefix
	// API is the address of an API server, preferably on this node. Connections to the "kubernetes"
	// Service go there until kube-proxy handles them.
	API netip.AddrPort
	// Self watches this node's Node object, and Nodes watches all of them. They are separate because a
	// kubelet can always read its own Node, but may get permission to list all Nodes only later.
	Self, Nodes cache.ListerWatcher
	Host        Host
	Log         *slog.Logger
}

// retry is the delay before a failed update is retried.
const retry = time.Second

// Prepare installs initial nftables rules without contacting the API server. Host-network pods need
// them right after a restart or restore, before the pod CIDR is known. Do not call Prepare if the
// node already has rules, because it replaces them.
func (s *Service) Prepare(ctx context.Context) {
	s.try("nftables rules", s.Host.Filter(ctx, Rules(nil, s.Pods, s.Services, s.API)))
}

// Run maintains the pod network until ctx is done. It leaves routes and rules in place for running
// pods.
func (s *Service) Run(ctx context.Context) {
	wake := make(chan struct{}, 1)
	self := kube.Follow[*corev1.Node](ctx, s.Self, strip, wake, s.Log)
	defer self.Stop()
	nodes := kube.Follow[*corev1.Node](ctx, s.Nodes, strip, wake, s.Log)
	defer nodes.Stop()
	var own []netip.Prefix // immutable once assigned
	for {
		one, _ := self.All()
		// Do not change routes until all nodes are listed, because the routes from a previous run
		// may still be correct.
		all, listed := nodes.All()
		for _, node := range slices.Concat(one, all) {
			if node.Name == s.Name && len(node.Spec.PodCIDRs) > 0 {
				own = ranges(node)
			}
		}
		pause := resync
		if len(own) > 0 && !s.apply(ctx, own, all, listed) {
			pause = retry
		}
		if !wait.ForOr(ctx, pause, wake) {
			return
		}
	}
}

// strip drops the Node fields that this package does not use, so that changes to them are ignored.
func strip(o any) (any, error) {
	node, ok := o.(*corev1.Node)
	if !ok {
		return o, nil
	}
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: node.Name}, Spec: corev1.NodeSpec{PodCIDRs: node.Spec.PodCIDRs},
		Status: corev1.NodeStatus{Addresses: node.Status.Addresses},
	}, nil
}

// ranges returns a node's pod CIDRs, skipping invalid ones.
func ranges(node *corev1.Node) []netip.Prefix {
	var all []netip.Prefix
	for _, text := range node.Spec.PodCIDRs {
		if r, err := netip.ParsePrefix(text); err == nil {
			all = append(all, r.Masked())
		}
	}
	return all
}

// apply updates the nftables rules, routes and pod CIDR file, and reports whether all succeeded.
// The rules come first, so that they are in place before any pod sends a packet.
func (s *Service) apply(ctx context.Context, own []netip.Prefix, nodes []*corev1.Node, listed bool) bool {
	ok := s.try("nftables rules", s.Host.Filter(ctx, Rules(own, s.Pods, s.Services, s.API)))
	if listed {
		ok = s.try("routes", s.Host.Route(s.routes(nodes))) && ok
	}
	return s.try("pod CIDRs", s.Host.Publish(own)) && ok
}

func (s *Service) try(what string, err error) bool {
	if err != nil {
		s.Log.Error("cannot update "+what, "error", err)
	}
	return err == nil
}

// routes returns the routes to all other nodes' pod CIDRs, sorted by node name.
func (s *Service) routes(nodes []*corev1.Node) []Route {
	var routes []Route
	for _, node := range slices.SortedFunc(slices.Values(nodes), func(a, b *corev1.Node) int { return strings.Compare(a.Name, b.Name) }) {
		if node.Name == s.Name {
			continue
		}
		for _, r := range ranges(node) {
			via, ok := gateway(node, r.Addr().Is4())
			if !ok {
				s.Log.Warn("node has no internal IP in the family of its pod CIDR", "node", node.Name, "range", r)
				continue
			}
			routes = append(routes, Route{Dst: r, Via: via})
		}
	}
	return routes
}

// gateway returns a node's InternalIP in the given IP family.
func gateway(node *corev1.Node, ipv4 bool) (netip.Addr, bool) {
	for _, a := range node.Status.Addresses {
		if addr, err := netip.ParseAddr(a.Address); err == nil && a.Type == corev1.NodeInternalIP && addr.Is4() == ipv4 {
			return addr, true
		}
	}
	return netip.Addr{}, false
}
