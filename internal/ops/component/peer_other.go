//go:build !linux

package component

import (
	"context"
	"errors"
	"net"
	"os/user"

	psnet "github.com/shirou/gopsutil/v4/net"
	"github.com/shirou/gopsutil/v4/process"
)

// socketOwner returns the user ID of a connection's client.
func socketOwner(ctx context.Context, client, server *net.TCPAddr) (string, error) {
	sockets, err := psnet.ConnectionsWithContext(ctx, "tcp")
	if err != nil {
		return "", err
	}
	for _, s := range sockets {
		if isAddress(s.Laddr, client) && isAddress(s.Raddr, server) && s.Pid != 0 {
			return processOwner(ctx, s.Pid)
		}
	}
	return "", errors.New("none of your processes has the connection")
}

func isAddress(a psnet.Addr, b *net.TCPAddr) bool {
	return net.ParseIP(a.IP).Equal(b.IP) && int(a.Port) == b.Port
}

func processOwner(ctx context.Context, pid int32) (string, error) {
	p, err := process.NewProcessWithContext(ctx, pid)
	if err != nil {
		return "", err
	}
	name, err := p.UsernameWithContext(ctx)
	if err != nil {
		return "", err
	}
	owner, err := user.Lookup(name)
	if err != nil {
		return "", err
	}
	return owner.Uid, nil
}
