package boot

import (
	"context"
	"fmt"
	"os"
	"strings"
)

// chooseIptables selects the iptables backend (legacy or nft) that the container engine used for
// its DNS rules. It picks the one with more rules, or nft on a tie.
func chooseIptables(ctx context.Context, m *Machine) error {
	kind := "nft"
	if countRules(ctx, m, "legacy") > countRules(ctx, m, "nft") {
		kind = "legacy"
	}
	for _, binary := range []string{"iptables", "ip6tables"} {
		target := "/usr/sbin/" + binary + "-" + kind
		if link, err := os.Readlink(m.path("/etc/alternatives/" + binary)); err == nil && link == target {
			continue
		}
		if _, err := m.Kernel.Output(ctx, "", "update-alternatives", "--set", binary, target); err != nil {
			return fmt.Errorf("selecting %s: %w", target, err)
		}
	}
	return nil
}

// countRules counts the rules of one iptables backend, treating errors as zero rules. The legacy
// backend is only queried if it has tables, because a query would load its kernel modules.
func countRules(ctx context.Context, m *Machine, kind string) int {
	count := 0
	for binary, tables := range map[string]string{
		"iptables": "/proc/net/ip_tables_names", "ip6tables": "/proc/net/ip6_tables_names",
	} {
		if kind == "legacy" && m.readOrEmpty(tables) == "" {
			continue
		}
		rules, err := m.Kernel.Output(ctx, "", binary+"-"+kind+"-save")
		if err != nil {
			continue
		}
		count += strings.Count("\n"+rules, "\n-") // each rule is a line that starts with "-"
	}
	return count
}
