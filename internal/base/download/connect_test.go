package download

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/testutil/testbed"
)

const fileHost = "files.example"

// network is a host whose only route leads to a proxy on loopback.
type network struct {
	bed       *testbed.Server
	proxy     *url.URL
	transport *http.Transport
	refused   atomic.Int64 // direct connections
}

func newNetwork(t *testing.T) *network {
	t.Helper()
	n := &network{bed: testbed.New(testbed.Store(t.TempDir()))}
	must(n.bed.AddFile(fileURL, content))
	proxy := must(testbed.NewProxy(n.bed, append([]string{fileHost, hubCacheHost}, Hosts...)...))
	n.proxy = must(url.Parse(serve(t, proxy)))
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(proxy.CA)
	n.transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true, DialContext: n.dial}
	return n
}

func (n *network) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if address != n.proxy.Host {
		n.refused.Add(1)
		return nil, syscall.ECONNREFUSED
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

// client returns a client that has no proxy.
func (n *network) client() *Client {
	return &Client{HTTP: &http.Client{Transport: n.transport}, timing: quick}
}

// connected returns a client that uses the proxy, as it would with HTTPS_PROXY.
func (n *network) connected() *Client {
	n.transport.Proxy = http.ProxyURL(n.proxy)
	return n.client()
}

func wantHint(t *testing.T, err error, text string) {
	t.Helper()
	if hints := failure.Hints(err); len(hints) != 1 || !strings.Contains(hints[0], text) {
		t.Errorf("got the hints %q, want one with %q", hints, text)
	}
}

func TestFailedConnectionsAreRetried(t *testing.T) {
	n := newNetwork(t)
	for _, kind := range []testbed.Kind{testbed.Refuse, testbed.Handshake} {
		n.bed.Inject(testbed.HostFault(kind, connectAttempts-1, fileHost))
		if _, err := n.connected().Text(t.Context(), fileURL); err != nil {
			t.Errorf("%s: %v", kind, err)
		}
		if left := n.bed.Heal(); len(left) > 0 {
			t.Errorf("not injected: %v", left)
		}
	}
}

func TestOneUnreachableHostDoesNotMeanOffline(t *testing.T) {
	n := newNetwork(t)
	n.bed.Inject(testbed.HostFault(testbed.Refuse, testbed.Always, fileHost))
	for _, host := range Hosts[1:] {
		n.bed.Inject(testbed.HostFault(testbed.Refuse, testbed.Always, host))
	}
	_, err := n.connected().Text(t.Context(), fileURL)
	wantError(t, err, "cannot connect to "+fileHost, false)
	wantHint(t, err, "HTTPS_PROXY")
}

func TestNoAnswerFromAnyHostMeansOffline(t *testing.T) {
	n := newNetwork(t)
	c := n.client()
	for range 2 {
		_, err := c.Text(t.Context(), fileURL)
		wantError(t, err, "cannot connect to "+fileHost, true)
		if !errors.Is(err, ErrOffline) {
			t.Errorf("%v is not ErrOffline", err)
		}
	}
	if got, want := n.refused.Load(), int64(connectAttempts*(1+len(Hosts))); got != want {
		t.Errorf("%d connections, want %d: the second download must not wait again", got, want)
	}
}

func TestIsCutOff(t *testing.T) {
	if newNetwork(t).connected().IsCutOff(t.Context()) {
		t.Error("with a network: got true, want false")
	}

	// The caller gives up before the retries are over.
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	n := newNetwork(t)
	n.transport.DialContext = func(context.Context, string, string) (net.Conn, error) {
		giveUp()
		return nil, syscall.ECONNREFUSED
	}
	if !n.client().IsCutOff(ctx) {
		t.Error("without an answer: got false, want true")
	}
}

func TestAnOutageDoesNotMeanOffline(t *testing.T) {
	n := newNetwork(t)
	c := n.connected()
	if err := errors.Join(c.Reach(t.Context(), Hosts[:1])...); err != nil {
		t.Fatal(err)
	}
	n.bed.Inject(testbed.HostFault(testbed.Refuse, outageAttempts-1, fileHost))
	if _, err := c.Text(t.Context(), fileURL); err != nil {
		t.Errorf("after a short outage: %v", err)
	}
	for _, host := range append([]string{fileHost}, Hosts...) {
		n.bed.Inject(testbed.HostFault(testbed.Refuse, testbed.Always, host))
	}
	_, err := c.Text(t.Context(), fileURL)
	wantError(t, err, "cannot connect to "+fileHost, false)
}

func TestAnUnreachableMirrorDoesNotMeanOffline(t *testing.T) {
	c := newNetwork(t).client()
	c.Upstream = must(ParseUpstream("https://mirror.example"))
	_, err := c.Text(t.Context(), fileURL)
	wantError(t, err, "cannot connect to mirror.example", false)
}

func TestAnUntrustedCertificateDoesNotMeanOffline(t *testing.T) {
	n := newNetwork(t)
	n.transport.TLSClientConfig.RootCAs = x509.NewCertPool()
	_, err := n.connected().Text(t.Context(), fileURL)
	wantError(t, err, "unknown authority", false)
	wantHint(t, err, "CA")
}

func TestTheEnginesProxies(t *testing.T) {
	n := newNetwork(t)
	working := map[string]string{"HTTPS_PROXY": n.proxy.String()}
	inVM := map[string]string{"HTTPS_PROXY": "http://user:secret@proxy.example:3128"}
	excluding := map[string]string{"HTTPS_PROXY": n.proxy.String(), "NO_PROXY": fileHost}
	clientWith := func(proxies ...map[string]string) *Client {
		c := n.client()
		c.Proxies = func(context.Context) []map[string]string { return proxies }
		return c
	}

	c := clientWith(inVM, working)
	for range 2 {
		if _, err := c.Text(t.Context(), fileURL); err != nil {
			t.Fatal(err)
		}
	}
	if got := n.refused.Load(); got != 2 {
		t.Errorf("%d refused connections, want 2: the second download must use the route that worked", got)
	}

	_, err := clientWith(excluding).Text(t.Context(), fileURL)
	wantError(t, err, "cannot connect to "+fileHost, false)

	_, err = clientWith(inVM).Text(t.Context(), fileURL)
	wantError(t, err, "through the proxy proxy.example:3128", true)
	if strings.Contains(err.Error(), "secret") {
		t.Errorf("the error has the password: %v", err)
	}
}

func TestAPinnedImageSurvivesDockerHubsPullLimit(t *testing.T) {
	n := newNetwork(t)
	must(n.bed.AddImage("debian:12", image("amd64")))
	first := must(n.connected().Image(t.Context(), "debian:12", "", "amd64"))
	n.bed.LimitPulls(0)

	_, err := n.connected().Image(t.Context(), "debian:12", "", "amd64")
	wantHint(t, err, "docker login")
	fromCache := func(path string) bool { return strings.Contains(path, hubCacheHost) }
	if slices.ContainsFunc(n.bed.Requests(), fromCache) {
		t.Error("an image without a pin was requested from the cache")
	}

	if _, err := n.connected().Image(t.Context(), "debian:12", digest.Digest(first.Digest.String()), "amd64"); err != nil {
		t.Error(err)
	}
}

func TestGOPROXYReplacesThePublicModuleProxy(t *testing.T) {
	const zip = "https://proxy.golang.org/m/@v/v1.0.0.zip"
	for _, tc := range []struct{ goProxy, upstream, want string }{
		{goProxy: "https://go.example/all/,direct", want: "https://go.example/all/m/@v/v1.0.0.zip"},
		{goProxy: "direct", want: zip},
		{goProxy: "https://go.example", upstream: "https://m.example", want: "https://m.example/proxy.golang.org/m/@v/v1.0.0.zip"},
	} {
		env := map[string]string{"GOPROXY": tc.goProxy, UpstreamVariable: tc.upstream}
		c := must(FromEnv(func(name string) (string, bool) { return env[name], true }))
		if got := must(c.Upstream.locate(zip)).String(); got != tc.want {
			t.Errorf("%+v: got %s", tc, got)
		}
	}
}
