package harness

import (
	"io"
	"net"
	"net/url"
	"strings"
	"sync"

	"github.com/onsi/ginkgo/v2"
)

// Socket returns the path of the engine's Unix socket. It skips the spec if there is none.
func (e *Engine) Socket() string {
	ginkgo.GinkgoHelper()
	path, ok := strings.CutPrefix(e.API.DaemonHost(), "unix://")
	if !ok {
		ginkgo.Skip("Docker is not on a Unix socket: " + e.API.DaemonHost())
	}
	return path
}

// ServeOn forwards a TCP listener to the engine's socket until the spec ends, and returns its URL.
func (e *Engine) ServeOn(listener net.Listener) string {
	ginkgo.GinkgoHelper()
	var sessions sync.WaitGroup
	ginkgo.DeferCleanup(func() { listener.Close(); sessions.Wait() })
	path := e.Socket()
	sessions.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			sessions.Go(func() { join(client, path) })
		}
	})
	return (&url.URL{Scheme: "tcp", Host: listener.Addr().String()}).String()
}

// join copies data in both directions between a client and a Unix socket until either side closes.
func join(client net.Conn, path string) {
	defer client.Close()
	server, err := net.Dial("unix", path) //nolint:noctx // it ends with the client
	if err != nil {
		return
	}
	defer server.Close()
	var one sync.WaitGroup
	one.Go(func() {
		_, _ = io.Copy(server, client)
		_ = server.(*net.UnixConn).CloseWrite()
	})
	_, _ = io.Copy(client, server)
	client.Close()
	one.Wait()
}
