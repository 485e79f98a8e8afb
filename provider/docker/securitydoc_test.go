package docker

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// TestSecurityPage checks that the capability and grant tables in docs/security.md match the code.
func TestSecurityPage(t *testing.T) {
	page, err := os.ReadFile("../../docs/security.md")
	if err != nil {
		t.Fatal(err)
	}
	for name, table := range map[string]string{"capabilities": capabilityTable(), "grants": grantTable()} {
		if !strings.Contains(string(page), "\n\n"+table+"\n") {
			t.Errorf("the %s table in docs/security.md does not match the code; want:\n%s", name, table)
		}
	}
}

func capabilityTable() string {
	var b strings.Builder
	b.WriteString("| Dropped capability | What it would expose |\n|---|---|\n")
	for _, c := range capabilities {
		if c.withheld {
			fmt.Fprintf(&b, "| `%s` | %s |\n", c.name, c.why)
		}
	}
	return b.String()
}

func grantTable() string {
	var b strings.Builder
	b.WriteString("| Setting | Type | Reason |\n|---|---|---|\n")
	for _, group := range []struct {
		kind   string
		grants []grant
	}{
		{"security option", securityOptions},
		{"device rule", deviceRules},
		{"device", devices},
		{"read-only host mount", hostDirs},
		{"tmpfs mount", tmpfsDirs},
	} {
		for _, g := range group.grants {
			fmt.Fprintf(&b, "| `%s` | %s | %s |\n", g.what, group.kind, g.why)
		}
	}
	for _, s := range ipv6Sysctls {
		fmt.Fprintf(&b, "| `%s=%s` | sysctl, with IPv6 | %s |\n", s.name, s.value, s.why)
	}
	return b.String()
}

// TestCapabilities checks that the capability table follows the kernel's numbering and that every
// entry has a reason.
func TestCapabilities(t *testing.T) {
	for number, name := range map[int]string{0: "CHOWN", 12: "NET_ADMIN", 21: "SYS_ADMIN", 24: "SYS_RESOURCE", 37: "AUDIT_READ", 40: "CHECKPOINT_RESTORE"} {
		if capabilities[number].name != name {
			t.Errorf("number %d is %s, not %s", number, capabilities[number].name, name)
		}
	}
	for _, c := range capabilities {
		if c.why == "" {
			t.Errorf("capability %s has no reason", c.name)
		}
	}
}
