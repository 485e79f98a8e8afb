package hostnet

import (
	"errors"
	"net"
	"net/netip"
	"runtime"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netns"
	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func unicast(index int, dst, gateway string) netlink.Route {
	_, subnet, _ := net.ParseCIDR(dst)
	r := netlink.Route{
		Family: netlink.FAMILY_V4, Type: unix.RTN_UNICAST, LinkIndex: index, Dst: subnet, Gw: net.ParseIP(gateway),
	}
	if subnet.IP.To4() == nil {
		r.Family = netlink.FAMILY_V6
	}
	return r
}

func TestDefaultHop(t *testing.T) {
	local := unicast(2, "172.30.0.0/24", "")
	ipv4 := unicast(2, "0.0.0.0/0", "172.30.0.1")
	ipv6 := unicast(3, "::/0", "fd00::1")
	unreachable := unicast(1, "::/0", "")
	unreachable.Type = unix.RTN_UNREACHABLE
	multipath := unicast(0, "0.0.0.0/0", "")
	multipath.MultiPath = []*netlink.NexthopInfo{{LinkIndex: 4, Gw: net.ParseIP("10.0.0.1")}}

	for _, tc := range []struct {
		name    string
		routes  []netlink.Route
		index   int
		gateway string
	}{
		{name: "IPv4 is preferred", routes: []netlink.Route{ipv6, local, ipv4}, index: 2, gateway: "172.30.0.1"},
		{name: "IPv6 alone", routes: []netlink.Route{local, unreachable, ipv6}, index: 3, gateway: "fd00::1"},
		{name: "no gateway", routes: []netlink.Route{unicast(2, "0.0.0.0/0", "")}, index: 2, gateway: "0.0.0.0"},
		{name: "several gateways", routes: []netlink.Route{multipath}, index: 4, gateway: "10.0.0.1"},
		{name: "none", routes: []netlink.Route{local, unreachable}, gateway: "invalid IP"},
		{name: "no routes", gateway: "invalid IP"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			index, gateway, found := defaultHop(tc.routes)
			if index != tc.index || gateway.String() != tc.gateway || found != (tc.index != 0) {
				t.Errorf("got %s on interface %d (found: %t), want %s on %d", gateway, index, found, tc.gateway, tc.index)
			}
		})
	}
}

func TestRoutesOfTheKernel(t *testing.T) {
	runtime.LockOSThread() // never unlocked: the thread ends with the test
	ns, err := netns.New()
	if err != nil {
		t.Skipf("cannot create a network namespace: %v", err)
	}
	defer ns.Close()
	if _, err := DefaultRoute(); !errors.Is(err, ErrNoDefaultRoute) {
		t.Errorf("in an empty namespace: got %v, want %v", err, ErrNoDefaultRoute)
	}

	eth0 := addLink(t, "eth0", 1450)
	for _, r := range []netlink.Route{unicast(eth0, "172.30.0.0/24", ""), unicast(eth0, "0.0.0.0/0", "172.30.0.1")} {
		if r.Gw == nil {
			r.Scope = netlink.SCOPE_LINK
		}
		if err := netlink.RouteAdd(&r); err != nil {
			t.Fatal(err)
		}
	}
	want := Route{Interface: "eth0", Gateway: netip.MustParseAddr("172.30.0.1"), MTU: 1450}
	if got, err := DefaultRoute(); err != nil || got != want {
		t.Errorf("got %+v, %v, want %+v", got, err, want)
	}

	want.MTU = 1400
	addLink(t, nodespec.OverlayLink, want.MTU)
	if got, err := DefaultRoute(); err != nil || got != want {
		t.Errorf("with an overlay: got %+v, %v, want %+v", got, err, want)
	}

	subnets, err := LinkSubnets()
	if err != nil {
		t.Fatal(err)
	}
	wantSubnets := map[string][]netip.Prefix{"eth0": {netip.MustParsePrefix("172.30.0.0/24")}}
	if diff := cmp.Diff(wantSubnets, subnets, cmpopts.EquateComparable(netip.Prefix{})); diff != "" {
		t.Errorf("subnets (-want +got):\n%s", diff)
	}
}

// addLink adds an interface that is up, and returns its index.
func addLink(t *testing.T, name string, mtu int) int {
	t.Helper()
	link := &netlink.Veth{LinkAttrs: netlink.NewLinkAttrs(), PeerName: "p" + name}
	link.Name, link.MTU, link.Flags = name, mtu, net.FlagUp
	if err := netlink.LinkAdd(link); err != nil {
		t.Fatal(err)
	}
	return link.Index
}
