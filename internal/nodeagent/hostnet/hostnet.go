// Package hostnet reads a node's network state from /proc and /sys: its default route, its
// addresses and the ports of loopback servers.
package hostnet

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster/nodespec"
)

// ErrNoDefaultRoute is returned when the node has no default route.
var ErrNoDefaultRoute = errors.New("no default route")

// Route is the node's default route.
type Route struct {
	Interface string
	Gateway   netip.Addr // IPv4 if available
	MTU       int        // MTU of Interface, or of the VXLAN interface if the node runs as a pod
}

// DefaultRoute returns the default route, preferring IPv4, or ErrNoDefaultRoute. It reads files
// under root, which is "" or "/" on a node.
func DefaultRoute(root string) (Route, error) {
	route, err := defaultIPv4(root)
	if errors.Is(err, ErrNoDefaultRoute) {
		route, err = defaultIPv6(root)
	}
	if err != nil {
		return Route{}, err
	}
	route.MTU, err = mtu(root, nodespec.OverlayLink)
	if errors.Is(err, os.ErrNotExist) {
		route.MTU, err = mtu(root, route.Interface)
	}
	return route, err
}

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

// LinkSubnets returns the IPv4 subnets that each interface reaches without a gateway.
func LinkSubnets(root string) (map[string][]netip.Prefix, error) {
	lines, err := table(root, "/proc/net/route")
	if err != nil {
		return nil, err
	}

	subnets := map[string][]netip.Prefix{}
	for _, f := range lines {
		if len(f) < 8 || f[2] != "00000000" || f[7] == "00000000" { // see defaultIPv4 for the columns
			continue
		}
		addr, addrErr := hexAddr(f[1])
		mask, maskErr := hexAddr(f[7])
		if err := errors.Join(addrErr, maskErr); err != nil {
			return nil, err
		}
		bits, _ := net.IPMask(mask.AsSlice()).Size()
		subnets[f[0]] = append(subnets[f[0]], netip.PrefixFrom(addr, bits))
	}
	return subnets, nil
}

func defaultIPv4(root string) (Route, error) {
	lines, err := table(root, "/proc/net/route")
	if err != nil {
		return Route{}, err
	}
	for _, f := range lines {
		// The columns are: Iface Destination Gateway Flags RefCnt Use Metric Mask.
		if len(f) >= 8 && f[1] == "00000000" && f[7] == "00000000" {
			addr, err := hexAddr(f[2])
			return Route{Interface: f[0], Gateway: addr}, err
		}
	}
	return Route{}, ErrNoDefaultRoute
}

func defaultIPv6(root string) (Route, error) {
	lines, err := table(root, "/proc/net/ipv6_route")
	if errors.Is(err, os.ErrNotExist) {
		return Route{}, ErrNoDefaultRoute
	}
	if err != nil {
		return Route{}, err
	}
	zero := strings.Repeat("0", 32)
	for _, f := range lines {
		// The columns are: destination, length, source, length, next hop, metric, refs, use, flags,
		// device.
		if len(f) < 10 || f[0] != zero || f[1] != "00" || f[4] == zero {
			continue
		}
		raw, err := hex.DecodeString(f[4])
		if err != nil {
			return Route{}, fmt.Errorf("reading IPv6 route: %w", err)
		}
		addr, _ := netip.AddrFromSlice(raw)
		return Route{Interface: f[9], Gateway: addr}, nil
	}
	return Route{}, ErrNoDefaultRoute
}

func mtu(root, iface string) (int, error) {
	data, err := os.ReadFile(filepath.Join("/", root, "/sys/class/net", iface, "mtu"))
	if err != nil {
		return 0, fmt.Errorf("reading the MTU of %s: %w", iface, err)
	}
	return strconv.Atoi(strings.TrimSpace(string(data)))
}

// table reads a file of whitespace-separated columns.
func table(root, path string) ([][]string, error) {
	data, err := os.ReadFile(filepath.Join("/", root, path))
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", path, err)
	}
	var rows [][]string
	for line := range strings.Lines(string(data)) {
		rows = append(rows, strings.Fields(line))
	}
	return rows, nil
}

// hexAddr parses an IPv4 address in the kernel's format: hexadecimal, in host byte order.
func hexAddr(s string) (netip.Addr, error) {
	n, err := strconv.ParseUint(s, 16, 32)
	if err != nil {
		return netip.Addr{}, fmt.Errorf("reading address %q: %w", s, err)
	}
	var raw [4]byte
	binary.NativeEndian.PutUint32(raw[:], uint32(n))
	return netip.AddrFrom4(raw), nil
}
