package inject

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/vishvananda/netlink"
)

func TestUnsupportedPodNetworks(t *testing.T) {
	for _, test := range []struct{ link, subnet, want string }{
		{"veth12ab", "10.99.0.0/16", ""},
		{"cali12ab", "10.99.0.0/16", ""},
		{"cali12ab", "10.244.0.0/16", "outside the cluster's pod subnets"},
		{"cni0", "10.99.0.0/16", "attached to veth cni0"},
		{"cilium_host", "10.99.0.0/16", "bypasses netfilter"},
	} {
		t.Run(test.link, func(t *testing.T) {
			betweenTwo(t)
			link, err := netlink.LinkByName("eth0")
			must(t, err)
			must(t, netlink.LinkSetDown(link))
			must(t, netlink.LinkSetName(link, test.link))
			must(t, netlink.LinkSetUp(link))
			err = checkPodNetwork([]netip.Addr{netip.MustParseAddr(farAddr)}, []netip.Prefix{netip.MustParsePrefix(test.subnet)})
			if (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, want %q", err, test.want)
			}
		})
	}
}
