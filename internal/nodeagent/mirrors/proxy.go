package mirrors

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Timing holds the proxy's timeouts.
type Timing struct {
	// Dial limits connecting. Response limits the wait for a mirror's response headers; the mirror may
	// have to fetch the content first. Probe limits a ping (GET /v2/) to the upstream registry, after
	// which the mirrors are tried.
	Dial, Response, Probe time.Duration
}

// DefaultTiming assumes that mirrors are nearby and that registries may be far away.
var DefaultTiming = Timing{Dial: 5 * time.Second, Response: time.Minute, Probe: 4 * time.Second}

// Config configures the proxy.
type Config struct {
	// Mirrors returns the current mirrors. It is called for every connection.
	Mirrors func() ([]nodespec.Mirror, error)
	// Certificate returns the certificate to present when intercepting host.
	Certificate func(host string) (*tls.Certificate, error)
	// Proxy selects the upstream proxy, like http.Transport.Proxy.
	Proxy  func(*http.Request) (*url.URL, error)
	Timing Timing
	Log    *slog.Logger
}

type proxy struct {
	Config
	dialer    *net.Dialer
	transport *http.Transport
	// inner receives the intercepted registry connections.
	inner intercepted
}

func newProxy(c Config) *proxy {
	dialer := &net.Dialer{Timeout: c.Timing.Dial}
	return &proxy{
		Config: c, dialer: dialer, inner: newIntercepted(),
		transport: &http.Transport{
			Proxy: c.Proxy, DialContext: dialer.DialContext, TLSHandshakeTimeout: c.Timing.Dial,
			ResponseHeaderTimeout: c.Timing.Response, DisableCompression: true, ForceAttemptHTTP2: true,
			MaxIdleConnsPerHost: 8, IdleConnTimeout: 30 * time.Second,
		},
	}
}

const headerTimeout = 30 * time.Second

// Serve runs the proxy until ctx is done. Cancellation is not reported as an error.
func Serve(ctx context.Context, config Config, l net.Listener) error {
	return newProxy(config).serve(ctx, l)
}

func (p *proxy) serve(ctx context.Context, l net.Listener) error {
	defer p.transport.CloseIdleConnections()
	outer := &http.Server{Handler: p, ReadHeaderTimeout: headerTimeout}
	inner := &http.Server{Handler: http.HandlerFunc(p.asRegistry), ReadHeaderTimeout: headerTimeout, ConnContext: withTarget}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return run(outer, l) })
	group.Go(func() error { return run(inner, p.inner) })
	group.Go(func() error {
		<-ctx.Done()
		return errors.Join(outer.Close(), inner.Close())
	})
	return group.Wait()
}

func run(s *http.Server, l net.Listener) error {
	if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serving registry clients: %w", err)
	}
	return nil
}

// ServeHTTP handles CONNECT and plain HTTP proxy requests.
func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.Method == http.MethodConnect:
		p.connect(w, r)
	case r.URL.Host != "":
		p.forward(w, r)
	default:
		http.Error(w, "this server only accepts proxy requests for image pulls", http.StatusBadRequest)
	}
}

// connect handles CONNECT. It intercepts hosts that have mirrors and tunnels all others.
func (p *proxy) connect(w http.ResponseWriter, r *http.Request) {
	t, err := p.target("https", r.Host)
	if err != nil {
		p.refuse(w, r, err)
		return
	}
	if len(t.endpoints) == 0 {
		p.tunnel(w, r)
		return
	}
	host, _, err := net.SplitHostPort(r.Host)
	if err != nil {
		p.refuse(w, r, err)
		return
	}
	cert, err := p.Certificate(host)
	if err != nil {
		p.refuse(w, r, err)
		return
	}
	conn, err := hijack(w, "200 Connection established")
	if err != nil {
		p.Log.Warn("cannot hijack the client connection", "host", r.Host, "error", err)
		return
	}
	p.inner.offer(&targetConn{tls.Server(conn, &tls.Config{
		Certificates: []tls.Certificate{*cert}, MinVersion: tls.VersionTLS12, NextProtos: []string{"http/1.1"},
	}), t})
}

// refuse rejects a CONNECT. It puts the reason in the status line, which is the only part of the
// response that clients show.
func (p *proxy) refuse(w http.ResponseWriter, r *http.Request, why error) {
	conn, err := hijack(w, "502 "+strings.Join(strings.Fields(why.Error()), " "))
	if err != nil {
		p.Log.Warn("cannot send the connection error to the client", "host", r.Host, "why", why, "error", err)
		return
	}
	conn.Close()
}

// hijack takes over a client connection and writes a status line. No client data is buffered yet,
// because the client waits for that response.
func hijack(w http.ResponseWriter, status string) (net.Conn, error) {
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return nil, err
	}
	if _, err := conn.Write([]byte("HTTP/1.1 " + status + "\r\n\r\n")); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, nil
}

// forward handles a plain HTTP proxy request.
func (p *proxy) forward(w http.ResponseWriter, r *http.Request) {
	t, err := p.target(r.URL.Scheme, r.URL.Host)
	if err != nil {
		fail(w, http.StatusBadGateway, err)
		return
	}
	if len(t.endpoints) > 0 {
		p.serveRegistry(w, r, t)
		return
	}
	forward := &httputil.ReverseProxy{
		Rewrite: func(*httputil.ProxyRequest) {}, Transport: p.transport, ErrorLog: slog.NewLogLogger(p.Log.Handler(), slog.LevelWarn),
	}
	forward.ServeHTTP(w, r)
}

// asRegistry serves a request on an intercepted connection.
func (p *proxy) asRegistry(w http.ResponseWriter, r *http.Request) {
	t, _ := r.Context().Value(targetKey{}).(target)
	p.serveRegistry(w, r, t)
}
