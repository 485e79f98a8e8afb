package boot

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func TestVirtualAddress(t *testing.T) {
	m, _ := newRoutedMachine(t)
	m.Node.Addrs, m.Node.VirtualAddr = []netip.Addr{netip.MustParseAddr("172.30.0.2")}, netip.MustParseAddr("172.30.0.191")
	if m.sharesAddress() {
		t.Error("a worker shares the address")
	}
	m.Node.Role = nodespec.RoleControlPlane
	if !m.sharesAddress() {
		t.Error("a control plane does not share the address")
	}
	mustStep(t, m, "virtual-address")
	text := m.text(t, keepalivedFile)
	for _, want := range []string{"https://172.30.0.2:6443/readyz", "interface eth0", "virtual_router_id 14", "    172.30.0.191\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
	const own = "advert_int 1"
	put(t, m.Root, keepalivedFile, own)
	mustStep(t, m, "virtual-address")
	if got := m.text(t, keepalivedFile); got != own {
		t.Errorf("after a restart the user's own text is\n%s", got)
	}
}

// Clusters that share a network get equally sized address ranges. Their router IDs must differ.
func TestRouterIDs(t *testing.T) {
	seen := map[int]string{}
	for _, addr := range []string{"172.18.128.191", "172.18.129.191", "172.18.191.191", "fd00::ffff", "172.18.130.191"} {
		id := routerID(netip.MustParseAddr(addr))
		if id < 1 || id > 255 || seen[id] != "" {
			t.Errorf("%s has %d, as %q", addr, id, seen[id])
		}
		seen[id] = addr
	}
}
