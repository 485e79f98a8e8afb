package inject

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"

	"github.com/kluster-project/kluster/internal/nodeagent/nft"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

// faultTable returns the name of a fault's dedicated nftables table.
func faultTable(id string) string { return "kluster_fault_" + id }

const (
	// Netfilter hook priorities. Incoming packets are filtered before conntrack and NAT, and outgoing
	// packets after them, so the rules see the addresses that are on the wire.
	onArrival = -450
	onLeaving = 450
)

// routesVia returns the prefixes that are routed through the given nodes. These prefixes are the
// nodes' pod CIDRs.
var routesVia = func(via []netip.Addr) ([]netip.Prefix, error) {
	routes, err := netlink.RouteList(nil, netlink.FAMILY_ALL)
	if err != nil {
		return nil, fmt.Errorf("reading the node's routes: %w", err)
	}
	var found []netip.Prefix
	for _, r := range routes {
		gateway, ok := netip.AddrFromSlice(r.Gw)
		if !ok || r.Dst == nil || !slices.Contains(via, gateway.Unmap()) {
			continue
		}
		if addr, ok := netip.AddrFromSlice(r.Dst.IP); ok {
			bits, _ := r.Dst.Mask.Size()
			found = append(found, netip.PrefixFrom(addr.Unmap(), bits))
		}
	}
	return found, nil
}

func checkPartition(ctx context.Context, m *Machine, o faultspec.Order) error {
	rules, err := partitionRules(o)
	if err != nil {
		return err
	}
	return m.checkRules(ctx, rules)
}

func applyPartition(ctx context.Context, m *Machine, o faultspec.Order) error {
	rules, err := partitionRules(o)
	if err != nil {
		return err
	}
	return m.setRules(ctx, rules)
}

func removeFaultTable(ctx context.Context, m *Machine, o faultspec.Order) error {
	return m.setRules(ctx, nft.Without("inet "+faultTable(o.ID)))
}

func partitionRules(o faultspec.Order) (string, error) {
	return filterRules(o, "counter drop", "counter drop")
}

// filterRules returns nftables rules for traffic between this node and the peer nodes or their
// pods. The last two arguments are the actions, such as "drop", for incoming and outgoing packets.
func filterRules(o faultspec.Order, arrival, leaving string) (string, error) {
	from, to, err := peerPrefixes(o)
	if err != nil {
		return "", err
	}
	table := "inet " + faultTable(o.ID)
	var b strings.Builder
	fmt.Fprintf(&b, "%stable %s {\n", nft.Without(table), table)
	rules(&b, "arrival", fmt.Sprintf("prerouting priority %d", onArrival), matchPrefixes("saddr", from), arrival)
	rules(&b, "leaving", fmt.Sprintf("postrouting priority %d", onLeaving), matchPrefixes("daddr", to), leaving)
	b.WriteString("}\n")
	return b.String(), nil
}
