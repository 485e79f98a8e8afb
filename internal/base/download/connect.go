package download

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/net/http/httpproxy"

	"github.com/kluster-project/kluster/internal/base/wait"
)

const (
	connectTimeout = 10 * time.Second
	// connectAttempts is small, because a host without a network waits for all attempts.
	connectAttempts = 4
	// outageAttempts applies once the network has worked. It outlasts an outage of half a minute.
	outageAttempts = 7
)

// defaultTransport uses HTTP/1.1, so that a retry after a stall gets a new connection.
var defaultTransport = &http.Transport{
	Proxy:               http.ProxyFromEnvironment,
	DialContext:         (&net.Dialer{Timeout: connectTimeout}).DialContext,
	TLSHandshakeTimeout: connectTimeout,
	MaxIdleConnsPerHost: parallel,
	IdleConnTimeout:     30 * time.Second,
}

// ConnectError reports that the DNS lookup, the dial, the proxy or the TLS handshake failed.
type ConnectError struct {
	Host string
	Err  error
}

func (e *ConnectError) Error() string { return fmt.Sprintf("cannot connect to %s: %v", e.Host, e.Err) }
func (e *ConnectError) Unwrap() error { return e.Err }

// untrusted reports whether the server answered with a certificate that the host does not trust.
func (e *ConnectError) untrusted() bool {
	return errors.As(e.Err, new(*tls.CertificateVerificationError))
}

// answered reports whether the server answered, so that another attempt would fail the same way.
func (e *ConnectError) answered() bool {
	return e.untrusted() || errors.As(e.Err, new(tls.RecordHeaderError))
}

// Transport returns a transport for requests without a body. It repeats failed connections, and
// tries the container engine's proxies. Its errors for such failures are of type *ConnectError.
func (c *Client) Transport() http.RoundTripper {
	c.init()
	return connector{c}
}

type connector struct{ c *Client }

func (t connector) RoundTrip(req *http.Request) (resp *http.Response, err error) {
	server := serverOf(req.URL)
	started := time.Now()
	pauses := wait.Backoff{Tries: t.c.attempts(), First: t.c.timing.backoff, Longest: t.c.timing.maxPause}
	err = pauses.Retry(req.Context(), func() (err error) {
		if failed, known := t.c.unreachable.Load(server); known {
			return wait.Permanent(failed.(*ConnectError))
		}
		resp, err = t.tryRoutes(req) //nolint:bodyclose // the caller gets it
		failed, ok := errors.AsType[*ConnectError](err)
		if !ok || failed.answered() || time.Since(started) > t.c.timing.timeout/2 {
			return wait.Permanent(err)
		}
		return err
	})

	if failed, ok := errors.AsType[*ConnectError](err); ok {
		t.c.unreachable.Store(server, failed)
	}
	if err == nil && isOnInternet(req.URL.Host) {
		t.c.wasOnline.Store(true)
	}
	return resp, err
}

func (c *Client) attempts() uint {
	if c.wasOnline.Load() {
		return outageAttempts
	}
	return connectAttempts
}

// tryRoutes sends a request by the route that last worked for its server, or else by the first
// route that connects.
func (t connector) tryRoutes(req *http.Request) (*http.Response, error) {
	server := serverOf(req.URL)
	if route, known := t.c.routes.Load(server); known {
		return t.send(route.(http.RoundTripper), req)
	}
	resp, err := t.send(t.direct(), req)
	failed, ok := errors.AsType[*ConnectError](err)
	if !ok {
		return resp, err
	}
	for _, proxy := range t.proxiesFor(req) {
		route := t.through(proxy)
		resp, err = t.send(route, req)
		other, ok := errors.AsType[*ConnectError](err)
		if !ok {
			t.c.routes.Store(server, route)
			return resp, err
		}
		failed.Err = fmt.Errorf("%w; through the proxy %s: %w", failed.Err, proxy.Host, other.Err)
	}
	return nil, failed
}

// send sends a request once, and cancels it if it stalls.
func (t connector) send(route http.RoundTripper, req *http.Request) (*http.Response, error) {
	var connected atomic.Bool
	w := watch(req.Context(), t.c.timing.stall)
	ctx := httptrace.WithClientTrace(w.ctx, &httptrace.ClientTrace{
		GetConn: func(string) { connected.Store(false) },
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})
	resp, err := route.RoundTrip(req.WithContext(ctx))
	if err == nil {
		w.timer.Reset(w.limit)
		resp.Body = &watchedBody{resp.Body, w}
		return resp, nil
	}
	defer w.stop()
	if connected.Load() || req.Context().Err() != nil {
		return nil, &transient{error: w.explain(err)}
	}
	return nil, &ConnectError{Host: req.URL.Host, Err: w.explain(err)}
}

func (t connector) direct() http.RoundTripper {
	switch {
	case t.c.HTTP == nil:
		return defaultTransport
	case t.c.HTTP.Transport == nil:
		return http.DefaultTransport
	}
	return t.c.HTTP.Transport
}

func (t connector) through(proxy *url.URL) http.RoundTripper {
	base, ok := t.direct().(*http.Transport)
	if !ok {
		base = defaultTransport
	}
	route := base.Clone()
	route.Proxy = http.ProxyURL(proxy)
	return route
}

// proxiesFor returns the proxies of the container engine and of the system that apply to a request.
func (t connector) proxiesFor(req *http.Request) []*url.URL {
	if t.c.Proxies == nil {
		return nil
	}
	var proxies []*url.URL
	for _, env := range append(t.c.Proxies(req.Context()), systemProxy(req.Context())) {
		config := httpproxy.Config{HTTPProxy: env["HTTP_PROXY"], HTTPSProxy: env["HTTPS_PROXY"], NoProxy: env["NO_PROXY"]}
		proxy, err := config.ProxyFunc()(req.URL)
		if proxy == nil || err != nil || isOfDesktopVM(proxy.Hostname()) {
			continue
		}
		if !slices.ContainsFunc(proxies, func(other *url.URL) bool { return other.Host == proxy.Host }) {
			proxies = append(proxies, proxy)
		}
	}
	return proxies
}

func serverOf(u *url.URL) string { return u.Scheme + "://" + u.Host }
