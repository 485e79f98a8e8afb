package boot

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/kluster-project/kluster/internal/nodeagent/hostnet"
)

// keepAddresses adds the node's static addresses if the container engine assigned different ones.
// That happens on networks without static IP support. Certificates, etcd members and other nodes'
// proxies depend on the static addresses. Adding them is safe, because they are outside the range
// that container engines assign dynamically.
func keepAddresses(ctx context.Context, m *Machine) error {
	if len(m.Node.Addrs) == 0 {
		return nil
	}
	have, err := hostnet.Addresses()
	if err != nil {
		return err
	}
	for _, want := range m.Node.Addrs {
		if slices.Contains(have, want) {
			continue
		}
		route, err := m.Kernel.DefaultRoute()
		if err != nil {
			return fmt.Errorf("finding the interface for %s: %w", want, err)
		}
		m.Log.Warn("the container engine assigned a different address; adding the node's static address", "address", want, "have", have)
		if err := addAddress(ctx, m, want, route.Interface); err != nil {
			return err
		}
	}
	return nil
}

// addAddress adds an address to an interface. An IPv4 address also becomes the source address of
// outgoing traffic, because etcd rejects peers whose address does not match their certificate.
func addAddress(ctx context.Context, m *Machine, addr netip.Addr, iface string) error {
	bits, err := interfaceBits(iface, addr.Is4())
	if err != nil {
		return err
	}
	subnet := netip.PrefixFrom(addr, bits)
	_, err = m.Kernel.Output(ctx, "", "ip", "address", "replace", subnet.String(), "dev", iface)
	if err != nil || addr.Is6() {
		return err
	}
	_, err = m.Kernel.Output(ctx, "", "ip", "route", "replace", subnet.Masked().String(), "dev", iface, "src", addr.String())
	return err
}

// interfaceBits returns the prefix length of iface's subnet.
func interfaceBits(iface string, ipv4 bool) (int, error) {
	prefixes, err := interfacePrefixes(iface)
	if err != nil {
		return 0, err
	}
	for _, p := range prefixes {
		if p.Addr().Is4() == ipv4 {
			return p.Bits(), nil
		}
	}
	return 0, fmt.Errorf("interface %s has no address in the required IP family", iface)
}

// interfacePrefixes returns the addresses of an interface, except link-local ones.
func interfacePrefixes(iface string) ([]netip.Prefix, error) {
	link, err := net.InterfaceByName(iface)
	if err != nil {
		return nil, fmt.Errorf("looking up interface %s: %w", iface, err)
	}
	addrs, err := link.Addrs()
	if err != nil {
		return nil, fmt.Errorf("listing addresses of %s: %w", iface, err)
	}

	var prefixes []netip.Prefix
	for _, a := range addrs {
		p, err := netip.ParsePrefix(a.String())
		if err == nil && !p.Addr().IsLinkLocalUnicast() {
			prefixes = append(prefixes, p)
		}
	}
	return prefixes, nil
}
