package podnet

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	source "k8s.io/client-go/tools/cache/testing"
)

var comparable = cmpopts.EquateComparable(netip.Prefix{}, netip.Addr{})

func prefixes(texts ...string) (out []netip.Prefix) {
	for _, s := range texts {
		out = append(out, netip.MustParsePrefix(s))
	}
	return out
}

func node(name, addr string, ranges ...string) *corev1.Node {
	return &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.NodeSpec{PodCIDRs: ranges},
		Status: corev1.NodeStatus{Addresses: []corev1.NodeAddress{{Type: corev1.NodeHostName, Address: name}, {Type: corev1.NodeInternalIP, Address: addr}}},
	}
}

// granted is a fake source whose List blocks until the from channel is closed.
type granted struct {
	*source.FakeControllerSource
	from chan struct{}
}

func (g granted) List(o metav1.ListOptions) (runtime.Object, error) {
	<-g.from
	return g.FakeControllerSource.List(o)
}

// recorder is a Host that records the calls it receives.
type recorder struct {
	calls chan string
	fail  chan error // errors for Publish to return
}

func (r recorder) Publish(ranges []netip.Prefix) error {
	r.calls <- fmt.Sprint("publish ", ranges)
	select {
	case err := <-r.fail:
		return err
	default:
		return nil
	}
}

func (r recorder) Route(routes []Route) error {
	r.calls <- fmt.Sprint("route ", routes)
	return nil
}

func (r recorder) Filter(context.Context, string) error {
	r.calls <- "filter"
	return nil
}

// want waits until the service is idle, and checks the calls made since the last check. Make only
// one change between checks, because the service may handle two changes in either one or two
// passes.
func (r recorder) want(t *testing.T, calls ...string) {
	t.Helper()
	synctest.Wait()
	var got []string
	for len(r.calls) > 0 {
		got = append(got, <-r.calls)
	}
	if diff := cmp.Diff(calls, got); diff != "" {
		t.Error(diff)
	}
}

// startService runs a Service until the test ends. Call it inside a synctest bubble.
func startService(t *testing.T) (self *source.FakeControllerSource, nodes granted, host recorder) {
	t.Helper()
	self, nodes = source.NewFakeControllerSource(), granted{source.NewFakeControllerSource(), make(chan struct{})}
	host = recorder{make(chan string, 100), make(chan error, 1)}
	service := &Service{
		Name: "a", Pods: prefixes("10.244.0.0/16"), Self: self, Nodes: nodes, Host: host, Log: slog.New(slog.DiscardHandler),
	}
	done := make(chan struct{})
	go func() { service.Run(t.Context()); close(done) }()
	t.Cleanup(func() {
		<-done
		self.Broadcaster.Shutdown()
		nodes.Broadcaster.Shutdown()
	})
	host.want(t)
	return self, nodes, host
}

func TestService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		self, nodes, host := startService(t)
		own := node("a", "172.30.0.2", "10.244.0.0/24")
		self.Add(node("a", "172.30.0.2")) // registered, no range yet
		host.want(t)
		self.Modify(own)
		// Routes are left alone until all nodes are known.
		host.want(t, "filter", "publish [10.244.0.0/24]")
		b, c := node("b", "172.30.0.3", "10.244.1.0/24", "garbage"), node("c", "fd00::4", "10.244.2.0/24")
		for _, n := range []*corev1.Node{c, b, own} { // c cannot be reached over IPv4
			nodes.Add(n)
		}
		close(nodes.from)
		host.want(t, "filter", "route [{10.244.1.0/24 172.30.0.3}]", "publish [10.244.0.0/24]")
		nodes.Delete(b)
		host.want(t, "filter", "route []", "publish [10.244.0.0/24]")
		// Deleting the node's own Node object must not break networking for its pods.
		self.Delete(own)
		host.want(t, "filter", "route []", "publish [10.244.0.0/24]")
		nodes.Delete(own)
		host.want(t, "filter", "route []", "publish [10.244.0.0/24]")
		nodes.Add(b)
		host.want(t, "filter", "route [{10.244.1.0/24 172.30.0.3}]", "publish [10.244.0.0/24]")
	})
}

func TestServiceTriesAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		self, nodes, host := startService(t)
		defer close(nodes.from)
		host.fail <- errors.New("disk full")
		self.Add(node("a", "172.30.0.2", "10.244.0.0/24"))
		host.want(t, "filter", "publish [10.244.0.0/24]")
		time.Sleep(retry)
		host.want(t, "filter", "publish [10.244.0.0/24]")
		time.Sleep(retry)
		host.want(t) // it worked
		time.Sleep(resync - retry)
		host.want(t, "filter", "publish [10.244.0.0/24]")
	})
}

func TestRules(t *testing.T) {
	got := Rules(prefixes("10.244.1.0/24"), prefixes("10.244.0.0/16"), prefixes("10.96.0.0/16"), netip.MustParseAddrPort("172.30.0.2:6443"))
	want := `table inet kluster
delete table inet kluster
table inet kluster {
	chain api_prerouting {
		type nat hook prerouting priority -99; policy accept;
		ip daddr 10.96.0.1 tcp dport 443 dnat ip to 172.30.0.2:6443
	}
	chain api_output {
		type nat hook output priority -99; policy accept;
		ip daddr 10.96.0.1 tcp dport 443 dnat ip to 172.30.0.2:6443
	}
	chain leave {
		type nat hook postrouting priority srcnat; policy accept;
		ip saddr { 10.244.1.0/24 } ip daddr != { 10.244.0.0/16 } masquerade fully-random
	}
	chain unserved_forward {
		type filter hook forward priority filter; policy accept;
		ip daddr { 10.96.0.0/16 } meta l4proto tcp reject with tcp reset
		ip daddr { 10.96.0.0/16 } reject with icmpx admin-prohibited
	}
	chain unserved_output {
		type filter hook output priority filter; policy accept;
		ip daddr { 10.96.0.0/16 } meta l4proto tcp reject with tcp reset
		ip daddr { 10.96.0.0/16 } reject with icmpx admin-prohibited
	}
}
`
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestRulesOfTheAPIServiceFollowTheFirstFamily(t *testing.T) {
	pods, services := prefixes("fd00:10:244::/56", "10.244.0.0/16"), prefixes("fd00:10:96::/112", "10.96.0.0/16")
	got := Rules(pods, pods, services, netip.MustParseAddrPort("[fd00::2]:6443"))
	if want := "ip6 daddr fd00:10:96::1 tcp dport 443 dnat ip6 to [fd00::2]:6443"; !strings.Contains(got, want) {
		t.Errorf("no %q in\n%s", want, got)
	}
	for _, other := range []netip.AddrPort{{}, netip.MustParseAddrPort("172.30.0.2:6443")} {
		if got := Rules(pods, pods, services, other); strings.Contains(got, "dnat") {
			t.Errorf("API server %v of another family or none:\n%s", other, got)
		}
	}
}

func TestDiff(t *testing.T) {
	r := func(dst, via string) Route { return Route{netip.MustParsePrefix(dst), netip.MustParseAddr(via)} }
	have := []Route{r("10.244.1.0/24", "172.30.0.3"), r("10.244.2.0/24", "172.30.0.4"), r("10.244.3.0/24", "172.30.0.5")}
	want := []Route{r("10.244.1.0/24", "172.30.0.3"), r("10.244.2.0/24", "172.30.0.9"), r("fd00:1::/64", "fd00::2")}
	remove, add := diff(have, want)
	if d := cmp.Diff([]int{2}, remove); d != "" {
		t.Error(d)
	}
	if d := cmp.Diff(want[1:], add, comparable); d != "" {
		t.Error(d)
	}
}
