// Package hostnet reads a node's network state: its routes, its addresses and the ports of loopback
// servers.
package hostnet

import (
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// ErrNoDefaultRoute is returned when the node has no default route.
var ErrNoDefaultRoute = errors.New("no default route")

// Route is the node's default route.
type Route struct {
	Interface string
	Gateway   netip.Addr // IPv4 if available
	MTU       int        // MTU of Interface, or of the VXLAN interface if the node runs as a pod
}

// DefaultRoute returns the default route, preferring IPv4, or ErrNoDefaultRoute.
func DefaultRoute() (Route, error) {
	routes, err := netlink.RouteList(nil, netlink.FAMILY_ALL)
	if err != nil {
		return Route{}, fmt.Errorf("listing the node's routes: %w", err)
	}
	index, gateway, found := defaultHop(routes)
	if !found {
		return Route{}, ErrNoDefaultRoute
	}
	link, err := netlink.LinkByIndex(index)
	if err != nil {
		return Route{}, fmt.Errorf("finding the interface of the default route: %w", err)
	}

	route := Route{Interface: link.Attrs().Name, Gateway: gateway, MTU: link.Attrs().MTU}
	overlay, err := netlink.LinkByName(nodespec.OverlayLink)
	if isMissing(err) {
		return route, nil
	}
	if err != nil {
		return Route{}, fmt.Errorf("finding interface %s: %w", nodespec.OverlayLink, err)
	}
	route.MTU = overlay.Attrs().MTU
	return route, nil
}

// defaultHop returns the interface index and the gateway of the first default route. An IPv4 route
// without a gateway counts, and has the unspecified address.
func defaultHop(routes []netlink.Route) (index int, gateway netip.Addr, found bool) {
	for _, family := range []int{netlink.FAMILY_V4, netlink.FAMILY_V6} {
		for _, r := range routes {
			if r.Family != family || r.Type != unix.RTN_UNICAST || prefixOf(r).Bits() > 0 {
				continue
			}
			if len(r.MultiPath) > 0 {
				r.LinkIndex, r.Gw = r.MultiPath[0].LinkIndex, r.MultiPath[0].Gw
			}
			if addr, ok := netip.AddrFromSlice(r.Gw); ok {
				return r.LinkIndex, addr.Unmap(), true
			}
			if family == netlink.FAMILY_V4 {
				return r.LinkIndex, netip.IPv4Unspecified(), true
			}
		}
	}
	return 0, netip.Addr{}, false
}

// LinkSubnets returns the IPv4 subnets that each interface reaches without a gateway.
func LinkSubnets() (map[string][]netip.Prefix, error) {
	routes, err := netlink.RouteList(nil, netlink.FAMILY_V4)
	if err != nil {
		return nil, fmt.Errorf("listing the node's routes: %w", err)
	}

	subnets := map[string][]netip.Prefix{}
	for _, r := range routes {
		subnet := prefixOf(r)
		if r.Gw != nil || r.LinkIndex == 0 || subnet.Bits() <= 0 {
			continue
		}
		link, err := netlink.LinkByIndex(r.LinkIndex)
		if isMissing(err) { // its pod was just deleted
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("finding the interface of the route to %s: %w", subnet, err)
		}
		name := link.Attrs().Name
		subnets[name] = append(subnets[name], subnet)
	}
	return subnets, nil
}

// Link is a network interface. A new one with the same name has another index.
type Link struct {
	Name  string
	Index int
}

// LinkTo returns the interface whose subnet contains an address.
func LinkTo(addr netip.Addr) (Link, error) {
	all, err := netlink.AddrList(nil, netlink.FAMILY_ALL)
	if err != nil {
		return Link{}, fmt.Errorf("listing the node's addresses: %w", err)
	}
	for _, a := range all {
		if ones, bits := a.Mask.Size(); ones == bits || !a.Contains(addr.AsSlice()) {
			continue
		}
		link, err := netlink.LinkByIndex(a.LinkIndex)
		if err != nil {
			return Link{}, fmt.Errorf("finding the interface of %s: %w", a.IPNet, err)
		}
		return Link{Name: link.Attrs().Name, Index: a.LinkIndex}, nil
	}
	return Link{}, fmt.Errorf("no interface has the subnet of %s", addr)
}

// prefixOf returns a route's destination, or the zero Prefix if it has none.
func prefixOf(r netlink.Route) netip.Prefix {
	if r.Dst == nil {
		return netip.Prefix{}
	}
	addr, _ := netip.AddrFromSlice(r.Dst.IP)
	bits, _ := r.Dst.Mask.Size()
	return netip.PrefixFrom(addr.Unmap(), bits)
}

func isMissing(err error) bool { return errors.As(err, new(netlink.LinkNotFoundError)) }

// Addresses returns the addresses of all of the node's interfaces.
func Addresses() ([]netip.Addr, error) {
	all, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("listing the node's addresses: %w", err)
	}
	var found []netip.Addr
	for _, a := range all {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			found = append(found, p.Addr().Unmap())
		}
	}
	return found, nil
}
