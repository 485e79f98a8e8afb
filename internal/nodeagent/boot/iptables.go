package boot

import (
	"context"
	"fmt"
	"os"
	"strings"
)

// chooseIptables selects the iptables backend that already has more rules, which are the container
// engine's DNS rules. A tie goes to nft.
func chooseIptables(ctx context.Context, m *Machine) error {
	kind := "nft"
	if m.countRules(ctx, "legacy") > m.countRules(ctx, "nft") {
		kind = "legacy"
	}
	for _, program := range []string{"iptables", "ip6tables"} {
		target := "/usr/sbin/" + program + "-" + kind
		if link, err := os.Readlink(m.path("/etc/alternatives/" + program)); err == nil && link == target {
			continue
		}
		if _, err := m.Kernel.Output(ctx, "", "update-alternatives", "--set", program, target); err != nil {
			return fmt.Errorf("selecting %s: %w", target, err)
		}
	}
	return nil
}

// countRules counts the rules of one iptables backend, treating errors as zero rules. The legacy
// backend is only queried if it has tables, because a query would load its kernel modules.
func (m *Machine) countRules(ctx context.Context, kind string) int {
	count := 0
	for program, tables := range map[string]string{
		"iptables": "/proc/net/ip_tables_names", "ip6tables": "/proc/net/ip6_tables_names",
	} {
		if kind == "legacy" {
			if names, err := os.ReadFile(m.path(tables)); err != nil || len(names) == 0 {
				continue
			}
		}
		rules, err := m.Kernel.Output(ctx, "", program+"-"+kind+"-save")
		if err != nil {
			continue
		}
		for line := range strings.Lines(rules) {
			if strings.HasPrefix(line, "-") {
				count++
			}
		}
	}
	return count
}
