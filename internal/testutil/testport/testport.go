// Package testport chooses TCP ports for processes that tests start.
package testport

import (
	"context"
	"net"
)

// Reserve returns a free port. Until ctx is done, a process can listen on the port, but the kernel
// does not assign it to a socket that asks for any port: an accepted connection stays open on it.
func Reserve(ctx context.Context) (int, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return 0, err
	}
	defer listener.Close()
	client, err := new(net.Dialer).DialContext(ctx, "tcp", listener.Addr().String())
	if err != nil {
		return 0, err
	}
	context.AfterFunc(ctx, func() { client.Close() })
	accepted, err := listener.Accept()
	if err != nil {
		return 0, err
	}
	context.AfterFunc(ctx, func() { accepted.Close() })
	return listener.Addr().(*net.TCPAddr).Port, nil
}
