package addrplan

import (
	"net/netip"
	"slices"
	"testing"
)

func TestSharedCandidates(t *testing.T) {
	first := func(pools []netip.Prefix, taken ...string) string {
		var used []netip.Prefix
		for _, text := range taken {
			used = append(used, netip.MustParsePrefix(text))
		}
		for p := range SharedCandidates(pools, used) {
			return p.String()
		}
		return ""
	}
	for _, c := range []struct{ got, want string }{
		{first(nil), "172.18.0.0/16"},
		{first(nil, "172.18.3.0/24", "172.19.0.0/16"), "172.20.0.0/16"},
		{first(nil, "172.16.0.0/12", "192.168.1.0/24"), "192.168.16.0/20"},
		{first([]netip.Prefix{netip.MustParsePrefix("10.8.0.0/14")}), "10.8.0.0/16"},
		{first(nil, "0.0.0.0/0"), ""},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}

// TestParts checks that a cluster's range overlaps neither the container engine's range nor the
// network's last quarter, which users need for their own load balancers.
func TestParts(t *testing.T) {
	for text, count := range map[string]int{"172.18.0.0/16": 64, "172.19.0.0/24": 2, "10.0.0.0/20": 4, "10.0.0.0/27": 0, "fd00:1::/64": 1, "fd00:1::/96": 0} {
		whole := netip.MustParsePrefix(text)
		parts := slices.Collect(Parts(whole, "a"))
		if len(parts) != count {
			t.Errorf("%s has %d parts, want %d", text, len(parts), count)
		}
		for i, p := range parts {
			if !whole.Contains(p.Addr()) || p.Overlaps(SharedDynamic(whole)) || OverlapsAny(p, parts[:i]) {
				t.Errorf("%s: part %s", text, p)
			}
			if BalancerAddrs([]netip.Prefix{p}, 3, netip.Addr{}) == nil {
				t.Errorf("%s: part %s has no address for Services beside three nodes", text, p)
			}
		}
	}
	a, b := slices.Collect(Parts(netip.MustParsePrefix("172.18.0.0/16"), "a")), slices.Collect(Parts(netip.MustParsePrefix("172.18.0.0/16"), "b"))
	if a[0] == b[0] {
		t.Errorf("two clusters begin with the same part %s", a[0])
	}
	last := netip.MustParsePrefix("172.18.192.0/18")
	if OverlapsAny(last, a) {
		t.Errorf("a part overlaps %s", last)
	}
}
