// Package nft applies nftables rules and provides shared helpers for building them.
package nft

import (
	"context"
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// Apply passes rules to "nft -f -", which applies them atomically. The error includes nft's output.
func Apply(ctx context.Context, rules string) error {
	cmd := exec.CommandContext(ctx, "nft", "-f", "-")
	cmd.Stdin = strings.NewReader(rules)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("running nft: %w: %s", err, strings.TrimSpace(string(out)))
	}
	return nil
}

// Without returns nft input that deletes a table, such as "inet mine". It declares the table first
// so that the delete succeeds if it does not exist.
func Without(table string) string {
	return fmt.Sprintf("table %[1]s\ndelete table %[1]s\n", table)
}

// These are nft's names for the IP families.
const (
	IPv4 = "ip"
	IPv6 = "ip6"
)

// Family returns the nft name of addr's IP family.
func Family(addr netip.Addr) string {
	if addr.Is4() {
		return IPv4
	}
	return IPv6
}

// Set formats the prefixes of one family as an anonymous set, or returns "" if there are none. It
// omits prefixes contained in others, because nft rejects overlaps.
func Set(family string, prefixes []netip.Prefix) string {
	widest := func(a, b netip.Prefix) int { return a.Bits() - b.Bits() }
	var kept []netip.Prefix
	var words []string
	for _, p := range slices.SortedStableFunc(slices.Values(prefixes), widest) {
		if Family(p.Addr()) == family && !slices.ContainsFunc(kept, p.Overlaps) {
			kept, words = append(kept, p), append(words, p.Masked().String())
		}
	}
	if len(words) == 0 {
		return ""
	}
	return "{ " + strings.Join(words, ", ") + " }"
}

const refusal = `table %s {
	set closed { type inet_service; flags timeout; elements = { %d timeout %ds } }
	chain input {
		type filter hook input priority filter - 1;
		tcp dport @closed reject with tcp reset
	}
}
`

// Refuse returns nft input for a table that resets the connections to a port. The kernel ends that after a
// time, so that it cannot outlast a killed agent.
func Refuse(table string, port int, longest time.Duration) string {
	return Without(table) + fmt.Sprintf(refusal, table, port, int(longest.Seconds()))
}
