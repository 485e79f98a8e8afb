package docker

import (
	"testing"

	"github.com/docker/docker/api/types/network"
)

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
