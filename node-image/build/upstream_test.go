package build

import (
	"bytes"
	"compress/gzip"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"testing"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

// upstream is a fake HTTPS server that serves files by URL path.
type upstream struct {
	*httptest.Server

	mu   sync.Mutex
	hits map[string]int
}

func newUpstream(t *testing.T, files map[string]string) *upstream {
	t.Helper()
	u := &upstream{hits: map[string]int{}}
	u.Server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		u.mu.Lock()
		u.hits[r.URL.Path]++
		u.mu.Unlock()
		text, ok := files[r.URL.Path]
		if !ok {
			http.NotFound(w, r)
			return
		}
		_, _ = w.Write([]byte(text))
	}))
	t.Cleanup(u.Close)
	return u
}

func (u *upstream) address(t *testing.T) *url.URL {
	t.Helper()
	at, err := url.Parse(u.URL)
	if err != nil {
		t.Fatal(err)
	}
	return at
}

func (u *upstream) count(path string) int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.hits[path]
}

func sumOf(text string) string { return nodeimage.DigestOf([]byte(text))[len("sha256:"):] }

// gzipped returns a .tar.gz archive that contains the given files.
func gzipped(t *testing.T, files map[string]string) string {
	t.Helper()
	var buf bytes.Buffer
	zw := gzip.NewWriter(&buf)
	if err := errors.Join(writeTar(zw, files), zw.Close()); err != nil {
		t.Fatal(err)
	}
	return buf.String()
}

// oneServer redirects every request to a single test server, where each original host has its own
// directory.
type oneServer struct {
	to   *url.URL
	next http.RoundTripper
}

func (o oneServer) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Scheme != "https" {
		return nil, errors.New("not https: " + req.URL.String())
	}
	sent := req.Clone(req.Context())
	sent.URL.Path, sent.URL.Host = "/"+req.URL.Host+req.URL.Path, o.to.Host
	return o.next.RoundTrip(sent)
}
