package create

import (
	"net"
	"net/netip"

	"github.com/kluster-project/kluster/provider"
)

// hostAddr returns the value of nodespec.Node.HostAddr: for a rootless engine, the address of the
// host's default route.
func hostAddr(host provider.Host) netip.Addr {
	if !host.Rootless || !host.Local {
		return netip.Addr{}
	}
	// Connecting a UDP socket only selects a route. The address is reserved for documentation.
	conn, err := net.DialUDP("udp4", nil, &net.UDPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 9})
	if err != nil {
		return netip.Addr{}
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
}
