package boot

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
)

// kernelParameter is a path under /proc/sys and its required value.
type kernelParameter struct {
	path, value string
	// ipv6Only is true if the parameter is only set on nodes that have IPv6 addresses.
	ipv6Only bool
}

var kernelParameters = []kernelParameter{
	{path: "net/ipv4/ip_forward", value: "1"},
	// Lets pods reach the container engine's DNS server on 127.0.0.11.
	{path: "net/ipv4/conf/all/route_localnet", value: "1"},
	// On point-to-point pod links, ARP must be answered even if the address does not match the
	// receiving interface.
	{path: "net/ipv4/conf/all/arp_ignore", value: "0"},
	// Prevents pods from spoofing their source address.
	{path: "net/ipv4/conf/all/rp_filter", value: "1"},
	{path: "net/ipv4/conf/default/rp_filter", value: "1"},
	{path: "net/ipv6/conf/all/disable_ipv6", value: "0", ipv6Only: true},
	{path: "net/ipv6/conf/default/disable_ipv6", value: "0", ipv6Only: true},
	{path: "net/ipv6/conf/all/forwarding", value: "1", ipv6Only: true},
	{path: "net/ipv6/conf/default/forwarding", value: "1", ipv6Only: true},
}

// setKernelParameters sets sysctls in the node's network namespace. It skips parameters that do not
// exist or already have the right value, so a correct read-only parameter is not an error.
func setKernelParameters(_ context.Context, m *Machine) error {
	ipv6 := slices.ContainsFunc(m.Node.Addrs, netip.Addr.Is6)
	var problems []error
	for _, p := range kernelParameters {
		if ipv6 || !p.ipv6Only {
			problems = append(problems, setKernelParameter(m, p))
		}
	}
	return errors.Join(problems...)
}

func setKernelParameter(m *Machine, p kernelParameter) error {
	path := m.path("/proc/sys/" + p.path)
	now, err := os.ReadFile(path)
	if os.IsNotExist(err) || err == nil && string(now) == p.value+"\n" {
		return nil
	}
	if err := os.WriteFile(path, []byte(p.value+"\n"), 0o644); err != nil {
		return fmt.Errorf("setting kernel parameter %s to %s: %w", p.path, p.value, err)
	}
	return nil
}
