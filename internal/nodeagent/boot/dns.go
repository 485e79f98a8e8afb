package boot

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"

	"github.com/kluster-project/kluster/internal/nodeagent/hostnet"
)

// engineDNS is the address of Docker's embedded DNS server in every container.
var engineDNS = netip.MustParseAddr("127.0.0.11")

const (
	resolvConf = "/etc/resolv.conf"
	dnsChain   = "KLUSTER_DNS"
)

// exposeDNS makes the container engine's DNS server, which listens on loopback, reachable from
// pods. It puts a routable address in resolv.conf and redirects queries from there with iptables.
// The rules are rebuilt on every boot, because the server's ports change.
func exposeDNS(ctx context.Context, m *Machine) error {
	text, err := os.ReadFile(m.path(resolvConf))
	if err != nil {
		return fmt.Errorf("reading resolv.conf: %w", err)
	}
	ports, err := hostnet.PortsOn(m.Root, engineDNS)
	if err != nil {
		return fmt.Errorf("finding the container engine's DNS server: %w", err)
	}
	server := engineDNS
	if ports.UDP != 0 {
		if server, err = dnsAddress(m); err != nil {
			return err
		}
		if err := redirectDNS(ctx, m, server, ports); err != nil {
			return err
		}
	}
	rewritten := rewriteResolvConf(string(text), server, m.Node.DNSSearch, m.Node.KeepDNSSearch || m.Node.Name == "")
	if rewritten == string(text) || m.isUserFile(resolvConf) {
		return nil
	}
	// The container engine bind-mounts this file, so it must be written in place.
	return os.WriteFile(m.path(resolvConf), []byte(rewritten), 0o644)
}

// dnsAddress returns the nameserver address for resolv.conf: the gateway, or else the node's own
// address. iptables rules redirect queries from there to the container engine's DNS server.
func dnsAddress(m *Machine) (netip.Addr, error) {
	route, err := m.Kernel.DefaultRoute()
	if err == nil && route.Gateway.Is4() && !route.Gateway.IsUnspecified() {
		return route.Gateway, nil
	}
	for _, addr := range m.Node.Addrs {
		if addr.Is4() {
			return addr, nil
		}
	}
	return netip.Addr{}, errors.New("cannot expose the container engine's DNS server: the node has no IPv4 gateway or address")
}

func redirectDNS(ctx context.Context, m *Machine, server netip.Addr, ports hostnet.Ports) error {
	now, err := m.Kernel.Output(ctx, "", "iptables-save", "-t", "nat")
	if err != nil {
		return err
	}
	_, err = m.Kernel.Output(ctx, dnsRules(now, server, ports), "iptables-restore", "--noflush")
	return err
}

// dnsRules returns iptables-restore input that redirects DNS queries for the given server address
// to the container engine's DNS server. The first argument is the current NAT table, used to avoid
// duplicate jump rules.
//
// Copying the engine's own rules would not work: the copies lose their port number when the host
// and the node have different iptables versions.
func dnsRules(now string, server netip.Addr, ports hostnet.Ports) string {
	var b strings.Builder
	fmt.Fprintf(&b, "*nat\n:%s - [0:0]\n", dnsChain)
	for _, p := range []struct {
		name string
		port uint16
	}{{"udp", ports.UDP}, {"tcp", ports.TCP}} {
		if p.port != 0 {
			fmt.Fprintf(&b, "-A %s -d %s/32 -p %s -m %s --dport 53 -j DNAT --to-destination %s:%d\n",
				dnsChain, server, p.name, p.name, engineDNS, p.port)
		}
	}
	for _, hook := range []string{"PREROUTING", "OUTPUT"} {
		if jump := fmt.Sprintf("-A %s -j %s\n", hook, dnsChain); !strings.Contains(now, jump) {
			b.WriteString(jump)
		}
	}
	b.WriteString("COMMIT\n")
	return b.String()
}

// rewriteResolvConf replaces the container engine's nameserver with the given address. Unless
// keepSearch is true, it also replaces the search domains with the given list, which may be empty.
func rewriteResolvConf(text string, server netip.Addr, search []string, keepSearch bool) string {
	var out strings.Builder
	if !keepSearch && len(search) > 0 {
		out.WriteString("search " + strings.Join(search, " ") + "\n")
	}
	for line := range strings.Lines(text) {
		fields := strings.Fields(line)
		switch {
		case len(fields) > 0 && !keepSearch && (fields[0] == "search" || fields[0] == "domain"):
		case len(fields) == 2 && fields[0] == "nameserver" && fields[1] == engineDNS.String():
			out.WriteString("nameserver " + server.String() + "\n")
		default:
			out.WriteString(line)
		}
	}
	return out.String()
}
