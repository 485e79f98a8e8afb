package traffic

import (
	"net/netip"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

var ruleCases = []struct{ mode, text string }{
	{mode: "iptables", text: `
-A KUBE-SERVICES -d 10.96.0.1/32 -p tcp -m comment --comment "x/a cluster IP" -m tcp --dport 443 -j KUBE-SVC-A
-A KUBE-SVC-A -m comment --comment "x/a -> 172.28.2.2:6443" -j KUBE-SEP-A
-A KUBE-SEP-A -p tcp -m comment --comment "x/a" -m tcp -j DNAT --to-destination 172.28.2.2:6443
-A KUBE-SEP-UNUSED -p tcp -m tcp -j DNAT --to-destination 10.244.0.7:80
-A DOCKER_OUTPUT -d 172.28.2.1/32 -p udp -m udp --dport 53 -j DNAT --to-destination 127.0.0.11:40000
-A KUBE-SERVICES -d fd00::a/128 -p udp -m udp --dport 53 -j KUBE-SVC-B
-A KUBE-SVC-B -j KUBE-SEP-B
-A KUBE-SEP-B -p udp -m udp -j DNAT --to-destination [fd01::3]:53
`},
	{mode: "nftables", text: `
elements = { 10.96.0.1 . tcp . 443 : goto service-2QRHZV4L-default/kubernetes/tcp/https }
ct status dnat ip saddr . ip daddr . meta l4proto . th dport @hairpin-connections masquerade fully-random
meta l4proto tcp dnat to 172.28.2.2:6443
elements = { fd00::a . udp . 53 : goto service-FY5PMXPG-kube-system/kube-dns/udp/dns }
meta l4proto udp dnat ip6 to numgen random mod 1 map { 0 : fd01::3 . 53 }
`},
	{mode: "ipvs", text: `
Prot LocalAddress:Port Scheduler Flags
  -> RemoteAddress:Port Forward Weight ActiveConn InActConn
TCP  0A600001:01BB rr
  -> AC1C0202:192B      Masq    1      3          0
  -> 0AF40007:0050      Masq    0      1          0
UDP  [fd00:0000:0000:0000:0000:0000:0000:000a]:0035 rr
  -> [fd01:0000:0000:0000:0000:0000:0000:0003]:0035      Masq    1      0          0
`},
}

func TestEachModeShowsTheSameRules(t *testing.T) {
	for _, test := range ruleCases {
		t.Run(test.mode, func(t *testing.T) {
			got := proxyModes[test.mode].parse(test.text)
			wantAddresses(t, got.services, "10.96.0.1:443", "[fd00::a]:53")
			wantAddresses(t, got.endpoints, "172.28.2.2:6443", "[fd01::3]:53")
		})
	}
}

func wantAddresses(t *testing.T, addrs sets.Set[netip.AddrPort], want ...string) {
	t.Helper()
	got := xslices.Map(addrs.UnsortedList(), netip.AddrPort.String)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
