package testbed

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"

	"k8s.io/client-go/util/cert"
)

// Proxy is an HTTP proxy behind which a Server answers as the upstream hosts themselves, over TLS.
// Unlike a mirror, it lets kluster use its default addresses. It applies the faults of kind Refuse
// and Handshake, whose Path matches the host name.
type Proxy struct {
	// CA is the PEM bundle that clients must trust.
	CA []byte

	server *Server
	tls    *tls.Config
}

// NewProxy returns a proxy that answers for the given hosts.
func NewProxy(server *Server, hosts ...string) (*Proxy, error) {
	chain, key, err := cert.GenerateSelfSignedCertKey("testbed", nil, hosts)
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(chain, key)
	if err != nil {
		return nil, err
	}
	return &Proxy{CA: chain, server: server, tls: &tls.Config{Certificates: []tls.Certificate{pair}}}, nil
}

// HostFault returns a fault for the next count connections to a host.
func HostFault(kind Kind, count int, host string) Fault {
	return Fault{Kind: kind, Count: count, Path: regexp.MustCompile("^" + regexp.QuoteMeta(host) + "$")}
}

func (p *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	host := r.URL.Hostname()
	fault := p.server.take(host, Kind.inConnection)
	if r.Method != http.MethodConnect || fault == Refuse {
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer conn.Close()
	if _, err := io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n"); err != nil || fault == Handshake {
		return
	}
	serveConn(tls.Server(conn, p.tls), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.URL.Path, r.URL.RawPath = mirrorPath(host, r.URL.Path), ""
		p.server.ServeHTTP(w, r)
	}))
}

// mirrorPath returns the path at which a Server has a host's content.
func mirrorPath(host, path string) string {
	if path == "/v2/" || path == "/token" || strings.HasPrefix(path, "/storage/") {
		return path
	}
	if rest, ok := strings.CutPrefix(path, "/v2/"); ok {
		return "/v2/" + strings.TrimPrefix(host, "registry-1.") + "/" + rest
	}
	return "/" + host + path
}

// serveConn serves HTTP on one connection until it closes.
func serveConn(conn net.Conn, h http.Handler) {
	listener := &oneConn{conns: make(chan net.Conn, 1), addr: conn.LocalAddr()}
	listener.conns <- conn
	server := &http.Server{Handler: h, ConnState: func(_ net.Conn, state http.ConnState) {
		if state == http.StateClosed {
			listener.Close()
		}
	}}
	_ = server.Serve(listener) // returns net.ErrClosed
}

// oneConn is a listener that accepts one connection.
type oneConn struct {
	conns  chan net.Conn
	addr   net.Addr
	closed sync.Once
}

func (l *oneConn) Accept() (net.Conn, error) {
	if conn, ok := <-l.conns; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (l *oneConn) Close() error {
	l.closed.Do(func() { close(l.conns) })
	return nil
}

func (l *oneConn) Addr() net.Addr { return l.addr }
