package hostname

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/nodeagent/nft"
)

const (
	// forwardedMark exempts the server's own queries from divertAll. kube-proxy and Calico use other bits.
	forwardedMark  = 0x1000
	forwardTimeout = 5 * time.Second
	maxDatagram    = 1 << 16
)

// divertAll returns NAT rules for the queries of all names. They replace divert's on kernels that
// refuse to rewrite headers in a user namespace (Linux commit 968cc2c96390). Their priority puts them
// ahead of Docker's own NAT for DNS.
func divertAll(server netip.Addr, to netip.AddrPort) string {
	rule := fmt.Sprintf("%[1]s daddr %[2]s udp dport 53 meta mark != %#[3]x dnat %[1]s to %[4]s",
		nft.Family(server), server, forwardedMark, to)
	return fmt.Sprintf(`table %s {
	chain prerouting { type nat hook prerouting priority -110; %[2]s; }
	chain output { type nat hook output priority -110; %[2]s; }
}
`, table, rule)
}

// forward returns a name server's reply to a query.
func forward(ctx context.Context, query []byte, server netip.AddrPort) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	dialer := net.Dialer{Control: markForwarded}
	conn, err := dialer.DialContext(ctx, "udp", server.String())
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { conn.Close() })
	if _, err := conn.Write(query); err != nil {
		return nil, err
	}
	reply := make([]byte, maxDatagram)
	n, err := conn.Read(reply)
	return reply[:n], err
}

func markForwarded(_, _ string, conn syscall.RawConn) error {
	var markErr error
	err := conn.Control(func(fd uintptr) {
		markErr = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_MARK, forwardedMark)
	})
	return errors.Join(err, markErr)
}
