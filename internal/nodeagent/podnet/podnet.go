// Package podnet is a node's default pod network: it learns from the API which
// pod ranges the node has and where those of the others are, and keeps the
// node's file of ranges (which the CNI plugin waits for), its routes and its
// packet rules accordingly. It acts on changes as they happen, and looks at
// everything again from time to time.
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

	"github.com/kluster-project/kluster/internal/nodeagent/kube"
	"github.com/kluster-project/kluster/internal/wait"
)

// resync is how often everything is set again: someone may have changed it.
const resync = 30 * time.Second

// Host is what the service changes on its node. Each call says all that shall
// be; calls are repeated with the same argument.
type Host interface {
	// Publish tells the CNI plugin the node's pod ranges.
	Publish(ranges []netip.Prefix) error
	// Route makes these the only routes of the pod network.
	Route(routes []Route) error
	// Filter sets the packet rules.
	Filter(ctx context.Context, rules string) error
}

// Route leads to a pod range by way of a node.
type Route struct {
	Dst netip.Prefix
	Via netip.Addr
}

// Service is the pod network of one node.
type Service struct {
	// Name is the node's.
	Name string
	// Pods and Services are the cluster's subnets.
	Pods, Services []netip.Prefix
	// API is an API server, the node's own if it has one; see Rules.
	API netip.AddrPort
	// Self lists and watches this node alone, which a kubelet's credentials always may;
	// Nodes all of them, which may be refused until the cluster's bootstrap has granted it.
	Self, Nodes cache.ListerWatcher
	Host        Host
	Log         *slog.Logger
}

// retry is how soon a change that could not be made is tried again.
const retry = time.Second

// Prepare sets the rules that need nothing of the API, on a node that has none yet. Pods on the
// node's own network wait for no range, and after a restart or a restore they start at once.
func (s *Service) Prepare(ctx context.Context) {
	s.try("packet rules", s.Host.Filter(ctx, Rules(nil, s.Pods, s.Services, s.API)))
}

// Run serves until ctx ends. Routes and rules stay, for the pods that go on running.
func (s *Service) Run(ctx context.Context) {
	wake := make(chan struct{}, 1)
	self := kube.Follow[*corev1.Node](ctx, s.Self, strip, wake, s.Log)
	defer self.Stop()
	nodes := kube.Follow[*corev1.Node](ctx, s.Nodes, strip, wake, s.Log)
	defer nodes.Stop()
	var own []netip.Prefix // once there, they never change
	for {
		one, _ := self.All()
		// Until all were listed, routes are not touched: those of an earlier run may be right.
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

// strip leaves of a node what matters here: nodes report their health every few seconds.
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

// ranges are a node's pod ranges; what is none is left out.
func ranges(node *corev1.Node) []netip.Prefix {
	var all []netip.Prefix
	for _, text := range node.Spec.PodCIDRs {
		if r, err := netip.ParsePrefix(text); err == nil {
			all = append(all, r.Masked())
		}
	}
	return all
}

// apply makes the node what is known, and tells whether all of it worked. Rules come
// first: a pod's first packet must meet them.
func (s *Service) apply(ctx context.Context, own []netip.Prefix, nodes []*corev1.Node, listed bool) bool {
	ok := s.try("packet rules", s.Host.Filter(ctx, Rules(own, s.Pods, s.Services, s.API)))
	if listed {
		ok = s.try("routes", s.Host.Route(s.routes(nodes))) && ok
	}
	return s.try("pod ranges", s.Host.Publish(own)) && ok
}

func (s *Service) try(what string, err error) bool {
	if err != nil {
		s.Log.Error("cannot set "+what, "error", err)
	}
	return err == nil
}

// routes to every other node's pods, in a fixed order.
func (s *Service) routes(nodes []*corev1.Node) []Route {
	var routes []Route
	for _, node := range slices.SortedFunc(slices.Values(nodes), func(a, b *corev1.Node) int { return strings.Compare(a.Name, b.Name) }) {
		if node.Name == s.Name {
			continue
		}
		for _, r := range ranges(node) {
			via, ok := gateway(node, r.Addr().Is4())
			if !ok {
				s.Log.Warn("node has pods but no address of that family", "node", node.Name, "range", r)
				continue
			}
			routes = append(routes, Route{Dst: r, Via: via})
		}
	}
	return routes
}

// gateway is a node's internal address of a family.
func gateway(node *corev1.Node, ipv4 bool) (netip.Addr, bool) {
	for _, a := range node.Status.Addresses {
		if addr, err := netip.ParseAddr(a.Address); err == nil && a.Type == corev1.NodeInternalIP && addr.Is4() == ipv4 {
			return addr, true
		}
	}
	return netip.Addr{}, false
}
