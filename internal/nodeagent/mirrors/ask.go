package mirrors

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// target is the registry that a client's request is meant for.
type target struct {
	scheme, host string // "https", "registry.example:5000"
	of           string // the registry's name in image references
	endpoints    []cri.Endpoint
}

// dockerHub is the API host of docker.io.
const (
	dockerHub     = "registry-1.docker.io"
	dockerHubName = "docker.io"
)

// registryName returns host as it appears in image references.
func registryName(scheme, host string) string {
	name, port, err := net.SplitHostPort(host)
	if err != nil {
		name = host
	}
	switch {
	case name == dockerHub:
		return dockerHubName
	case err == nil && port != defaultPorts[scheme]:
		return host
	}
	return strings.Trim(name, "[]")
}

// target looks up the mirrors of a host.
func (p *proxy) target(scheme, host string) (target, error) {
	t := target{scheme: scheme, host: host, of: registryName(scheme, host)}
	list, err := p.Mirrors()
	if err != nil {
		return t, err
	}
	if i := slices.IndexFunc(list, func(m nodespec.Mirror) bool { return m.Of == t.of }); i >= 0 {
		t.endpoints, err = cri.Endpoints(list[i])
	}
	return t, err
}

// api is the root of the registry API. Clients ping it to detect a registry and its authentication
// scheme.
const api = "/v2/"

// serveRegistry serves pulls from the mirrors, falling back to the upstream registry. Pings
// (GET /v2/) try upstream first, and pushes go only upstream.
func (p *proxy) serveRegistry(w http.ResponseWriter, r *http.Request, t target) {
	var failures []string
	try := func(ctx context.Context, e *cri.Endpoint, good func(code int) bool) bool {
		resp, err := p.send(ctx, r, t, e)
		if err != nil {
			failures = append(failures, err.Error())
			return false
		}
		defer resp.Body.Close()
		if !good(resp.StatusCode) {
			failures = append(failures, fmt.Sprintf("%s returned %s", resp.Request.URL.Host, resp.Status))
			return false
		}
		copyResponse(w, resp)
		return true
	}
	anyStatus := func(int) bool { return true }
	isPing, reads := strings.TrimSuffix(r.URL.Path, "/") == strings.TrimSuffix(api, "/"), r.Method == http.MethodGet || r.Method == http.MethodHead
	if isPing {
		ctx, cancel := context.WithTimeoutCause(r.Context(), p.Timing.Probe, errors.New("timed out"))
		defer cancel()
		if try(ctx, nil, func(code int) bool { return code < http.StatusInternalServerError }) {
			return
		}
	}
	if reads {
		for _, e := range t.endpoints {
			if try(r.Context(), &e, func(code int) bool { return code < http.StatusBadRequest }) {
				return
			}
		}
	}
	if !isPing && try(r.Context(), nil, anyStatus) {
		return
	}
	p.Log.Warn("registry and mirrors are unavailable", "registry", t.of, "path", r.URL.Path, "asked", strings.Join(failures, "; "))
	fail(w, http.StatusBadGateway, fmt.Errorf("%s and its mirrors are unavailable: %s", t.of, strings.Join(failures, "; ")))
}

// send sends the request to mirror e, or to the registry if e is nil. The client's credentials are
// never sent to a mirror.
func (p *proxy) send(ctx context.Context, r *http.Request, t target, e *cri.Endpoint) (*http.Response, error) {
	out := r.Clone(ctx)
	out.RequestURI = ""
	for _, name := range hopByHop {
		out.Header.Del(name)
	}
	out.URL.Scheme, out.URL.Host, out.Host = t.scheme, t.host, t.host
	if e != nil {
		at, err := url.Parse(e.URL)
		if err != nil {
			return nil, fmt.Errorf("mirror of %s: %w", t.of, err)
		}
		out.URL.Scheme, out.URL.Host, out.Host = at.Scheme, at.Host, at.Host
		if rest, ok := strings.CutPrefix(out.URL.Path, api); ok && rest != "" && e.Prefix != "" {
			out.URL.Path, out.URL.RawPath = api+e.Prefix+"/"+rest, ""
		}
		out.Header.Del("Authorization")
		out.Body = nil
	}
	resp, err := p.transport.RoundTrip(out)
	if err != nil {
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		}
		return nil, fmt.Errorf("sending request to %s: %w", out.URL.Host, err)
	}
	return resp, nil
}

// hopByHop lists the headers that a proxy must not forward.
var hopByHop = []string{"Connection", "Proxy-Connection", "Proxy-Authorization", "Keep-Alive", "Te", "Trailer", "Transfer-Encoding", "Upgrade"}

func copyResponse(w http.ResponseWriter, resp *http.Response) {
	for name, values := range resp.Header {
		if !slices.Contains(hopByHop, name) {
			w.Header()[name] = values
		}
	}
	w.WriteHeader(resp.StatusCode)
	if _, err := io.Copy(w, resp.Body); err != nil {
		// Abort so that the client does not mistake a truncated body for a complete one.
		panic(http.ErrAbortHandler)
	}
}

// fail writes err in the registry error format, which clients print.
func fail(w http.ResponseWriter, code int, err error) {
	text := encode.JSON(map[string]any{"errors": []map[string]string{{"code": "UNAVAILABLE", "message": err.Error()}}})
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	_, _ = w.Write(text) // fails only if the client has disconnected
}
