package docker

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/docker/docker/api/types/network"
)

// TestFixedAddressWithoutASubnet checks that a node with a fixed address starts on a network whose
// subnet Docker chose, and that the node still reports that address.
func TestFixedAddressWithoutASubnet(t *testing.T) {
	p, spec := withImage(t, "addresses")
	spec.Network = spec.Name + "-net"
	created, err := p.api.NetworkCreate(t.Context(), spec.Network, network.CreateOptions{Labels: spec.Labels})
	if err != nil {
		t.Fatal(err)
	}
	existing, err := p.api.NetworkInspect(t.Context(), created.ID, network.InspectOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if allowsFixedAddrs(existing) {
		t.Errorf("somebody seems to have chosen %+v", existing.IPAM.Config)
	}
	subnet := netip.MustParsePrefix(existing.IPAM.Config[0].Subnet)
	spec.Addrs = []netip.Addr{subnet.Addr().Next().Next().Next().Next()}
	node, err := p.CreateNode(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	if err := p.StartNode(t.Context(), node.ID); err != nil {
		t.Fatal(err)
	}
	if node, err = p.node(t.Context(), node.ID); err != nil || !slices.Equal(node.Addrs, spec.Addrs) {
		t.Errorf("its addresses are %v, want %v, %v", node.Addrs, spec.Addrs, err)
	}
}

func TestAllowsFixedAddrs(t *testing.T) {
	for name, test := range map[string]struct {
		pool network.IPAMConfig
		want bool
	}{
		"chosen by the engine":        {network.IPAMConfig{Subnet: "172.18.0.0/16", Gateway: "172.18.0.1"}, false},
		"chosen by somebody":          {network.IPAMConfig{Subnet: "172.19.0.0/24"}, true},
		"with a range":                {network.IPAMConfig{Subnet: "172.18.0.0/16", Gateway: "172.18.0.1", IPRange: "172.18.0.0/17"}, true},
		"IPv6, which always is given": {network.IPAMConfig{Subnet: "fc00::/64"}, false},
	} {
		if got := allowsFixedAddrs(network.Inspect{IPAM: network.IPAM{Config: []network.IPAMConfig{test.pool}}}); got != test.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
