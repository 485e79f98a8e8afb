package component

import (
	"context"
	"errors"
	"net"
	"strconv"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// socketOwner returns the user ID of a connection's client. It asks for the socket's owner, because a
// user cannot inspect all of their own processes, such as the sshd that forwards a port.
func socketOwner(_ context.Context, client, server *net.TCPAddr) (string, error) {
	sockets, err := netlink.SocketDiagTCP(unix.AF_INET)
	if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) {
		return "", err
	}
	mapped, _ := netlink.SocketDiagTCP(unix.AF_INET6) // Java connects from an IPv6 socket; a host without IPv6 has none

	for _, s := range append(sockets, mapped...) {
		isFromClient := s.ID.Source.Equal(client.IP) && int(s.ID.SourcePort) == client.Port
		isToServer := s.ID.Destination.Equal(server.IP) && int(s.ID.DestinationPort) == server.Port
		if isFromClient && isToServer && s.State == netlink.TCP_ESTABLISHED { // the kernel shows a closed socket as root's
			return strconv.FormatUint(uint64(s.UID), 10), nil
		}
	}
	return "", errors.New("the connection is closed")
}
