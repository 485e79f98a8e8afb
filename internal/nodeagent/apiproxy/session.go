package apiproxy

import (
	"io"
	"net"
	"sync"
)

// session is a client's connection to a server.
type session struct{ client, server net.Conn }

// Join copies data between a and b in both directions, and closes both when done.
func Join(a, b net.Conn) { (&session{a, b}).run() }

// run copies in both directions until both sides finish or one fails. A half-close is propagated,
// so the side that closed can keep receiving.
func (s *session) run() {
	defer s.close()
	var wg sync.WaitGroup
	wg.Go(func() { s.copy(s.server, s.client) })
	wg.Go(func() { s.copy(s.client, s.server) })
	wg.Wait()
}

func (s *session) copy(dst, src net.Conn) {
	if _, err := io.Copy(dst, src); err != nil {
		s.close()
		return
	}
	if half, ok := dst.(interface{ CloseWrite() error }); !ok || half.CloseWrite() != nil {
		s.close()
	}
}

// close closes both connections. It is safe to call more than once.
func (s *session) close() {
	s.client.Close()
	s.server.Close()
}
