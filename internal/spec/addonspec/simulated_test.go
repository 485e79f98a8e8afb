package addonspec

import (
	"net/netip"
	"testing"
)

func TestSimulatedNodesShareTheUpperHalf(t *testing.T) {
	for subnet, want := range map[string]string{
		"10.244.0.0/16":    "10.244.128.0/17",
		"10.244.64.0/18":   "10.244.96.0/19",
		"10.244.0.0/15":    "10.245.0.0/16",
		"fd00:10:244::/56": "fd00:10:244:80::/57",
	} {
		v := Values{PodSubnets: []netip.Prefix{netip.MustParsePrefix(subnet)}}
		for _, number := range []int{1, 1000} {
			if got := v.SimulatedNode(number).Spec.PodCIDR; got != want {
				t.Errorf("node %d in %s has %s, want %s", number, subnet, got, want)
			}
		}
	}
}
