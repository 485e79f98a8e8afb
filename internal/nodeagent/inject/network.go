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

// peerPrefixes returns the source and destination prefixes that a fault affects: the peers'
// addresses and pod CIDRs.
func peerPrefixes(o faultspec.Order) (from, to []netip.Prefix, err error) {
	for _, p := range o.Peers {
		all, err := routesVia(p.Addrs)
		if err != nil {
			return nil, nil, err
		}
		all = append(all, hosts(p.Addrs)...)
		if p.In {
			from = append(from, all...)
		}
		if p.Out {
			to = append(to, all...)
		}
	}
	return from, to, nil
}

// matchPrefixes returns nftables expressions that match field against prefixes, one per IP family in
// prefixes.
func matchPrefixes(field string, prefixes []netip.Prefix) []string {
	var matches []string
	for _, family := range []string{nft.IPv4, nft.IPv6} {
		if set := nft.Set(family, prefixes); set != "" {
			matches = append(matches, family+" "+field+" "+set)
		}
	}
	return matches
}

// rules writes an nftables chain to b, with one rule for each match expression.
func rules(b *strings.Builder, name, hook string, matches []string, verdict string) {
	if len(matches) == 0 {
		return
	}
	fmt.Fprintf(b, "\tchain %s {\n\t\ttype filter hook %s; policy accept;\n", name, hook)
	for _, match := range matches {
		fmt.Fprintf(b, "\t\t%s %s\n", match, verdict)
	}
	b.WriteString("\t}\n")
}

// linksTo returns the names of the links through which the node reaches its peers.
var linksTo = func(peers []faultspec.Peer) ([]string, error) {
	var names []string
	for _, p := range peers {
		for _, a := range p.Addrs {
			routes, err := netlink.RouteGet(a.AsSlice())
			if err != nil || len(routes) == 0 {
				return nil, fmt.Errorf("looking up the route to %s: %w", p.Name, err)
			}
			link, err := netlink.LinkByIndex(routes[0].LinkIndex)
			if err != nil {
				return nil, fmt.Errorf("looking up the route to %s: %w", p.Name, err)
			}
			names = append(names, link.Attrs().Name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

func (m *Machine) setRules(ctx context.Context, text string) error {
	_, err := m.Output(ctx, text, "nft", "--file", "-")
	return err
}

// checkRules validates nftables rules with the kernel without applying them.
func (m *Machine) checkRules(ctx context.Context, text string) error {
	if _, err := m.Output(ctx, text, "nft", "--check", "--file", "-"); err != nil {
		return refuse("the kernel rejected the nftables rules: %v", err)
	}
	return nil
}
