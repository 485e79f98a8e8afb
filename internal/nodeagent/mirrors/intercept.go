package mirrors

import (
	"context"
	"net"
	"sync"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// targetConn pairs a client connection with the registry that the client wants to reach.
type targetConn struct {
	net.Conn
	target target
}

type targetKey struct{}

// withTarget is an http.Server ConnContext function that stores the connection's target.
func withTarget(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, targetKey{}, c.(*targetConn).target)
}

// intercepted is a net.Listener that yields hijacked connections.
type intercepted struct {
	conns  chan net.Conn
	closed chan struct{}
	once   *sync.Once
}

func newIntercepted() intercepted {
	return intercepted{make(chan net.Conn), make(chan struct{}), new(sync.Once)}
}

// offer passes a connection to Accept, or closes it if the listener is closed.
func (l intercepted) offer(c net.Conn) {
	select {
	case l.conns <- c:
	case <-l.closed:
		c.Close()
	}
}

// Accept implements net.Listener.
func (l intercepted) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l intercepted) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener.
func (l intercepted) Addr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: nodespec.MirrorsPort}
}
