package cluster

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/kluster-project/kluster/internal/spec/addrplan"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func TestServerIsReachable(t *testing.T) {
	lb := map[string]string{nodespec.LabelRole: string(nodespec.RoleLoadBalancer)}
	for addr, want := range map[string]string{
		"127.0.0.1": "https://127.0.0.1:40123",
		"0.0.0.0":   "https://127.0.0.1:40123",
		"::":        "https://[::1]:40123",
		"::1":       "https://[::1]:40123",
		"192.0.2.7": "https://192.0.2.7:40123",
	} {
		got, err := ServerOf([]Node{{Node: provider.Node{Name: "c-worker-1"}}, {Node: provider.Node{Labels: lb, Ports: []provider.Port{
			{NodePort: 1, HostPort: 2}, {NodePort: nodespec.APIPort, HostPort: 40123, HostAddr: netip.MustParseAddr(addr)},
		}}}}, provider.Access{})
		if err != nil || got != want {
			t.Errorf("server at %s = %s, %v; want %s", addr, got, err, want)
		}
	}
	if got, err := ServerOf([]Node{{Node: provider.Node{Name: "c-worker-1"}}}, provider.Access{}); err == nil {
		t.Errorf("server without a load balancer: %s", got)
	}
}

func TestFactsSurviveTheLabel(t *testing.T) {
	f := Facts{Kubernetes: "v1.36.3", Runtime: "containerd", Ephemeral: true, Kubeconfig: "/home/me/config", Subnets: []netip.Prefix{netip.MustParsePrefix("172.28.0.0/24")}}
	label, err := f.Label()
	if err != nil {
		t.Fatal(err)
	}
	got, err := FactsOf([]Node{{Node: provider.Node{Name: "foreign"}}, {Node: provider.Node{Labels: map[string]string{nodespec.LabelSpec: label}}}})
	if diff := cmp.Diff(f, got, cmpopts.EquateComparable(netip.Prefix{})); err != nil || diff != "" {
		t.Errorf("factsOf: %v\n%s", err, diff)
	}
	if _, err := FactsOf([]Node{{Node: provider.Node{Name: "foreign"}}}); err == nil {
		t.Error("facts of nodes without a label")
	}
}

func TestVirtualAddrDoesNotOverlap(t *testing.T) {
	for in, want := range map[string][2]string{
		"172.28.3.0/24": {"172.28.3.191", "[172.28.3.128-172.28.3.190]"},
		"10.1.3.0/29":   {"10.1.3.5", "[]"},
		"fd00:1::/64":   {"fd00:1::ffff:ffff", "[fd00:1::ffff:ff00-fd00:1::ffff:fffe]"},
	} {
		f := Facts{APIBalancer: "keepalived", Subnets: []netip.Prefix{netip.MustParsePrefix(in)}}
		got := f.VirtualAddr()
		if services := fmt.Sprint(addrplan.BalancerAddrs(f.Subnets, 3, got)); got.String() != want[0] || services != want[1] {
			t.Errorf("%s: %s beside %s, want %s", in, got, services, want)
		}
	}
	if got := (Facts{Subnets: []netip.Prefix{netip.MustParsePrefix("10.1.3.0/24")}}).VirtualAddr(); got.IsValid() {
		t.Errorf("a cluster with haproxy has %s", got)
	}
}
