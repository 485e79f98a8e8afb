package kubeversion

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/failure"
)

const ciBuild = "v1.38.0-alpha.0.123+0123456789abcd"

var rows = []string{"v1.37.3", "v1.38.0-rc.0", "v1.36.3", "v1.36.8", "v1.23.17"}

// serveMarkers starts a fake dl.k8s.io and returns its request counter.
func serveMarkers(t *testing.T) *atomic.Int32 {
	t.Helper()
	markers := map[string]string{
		"/release/stable.txt": "v1.37.4", "/release/stable-1.txt": "v1.37.4", "/release/stable-1.36.txt": "v1.36.9\n",
		"/release/stable-1.30.txt": "v1.30.14", "/release/latest.txt": "v1.38.0-beta.0", "/release/latest-1.38.txt": "v1.38.0-rc.1",
		"/ci/latest.txt": ciBuild, "/ci/latest-1.36.txt": "v1.36.9-12+0123456789abcd", "/release/stable-1.29.txt": "<html>",
	}
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		if text, ok := markers[r.URL.Path]; ok {
			fmt.Fprint(w, text)
			return
		}
		http.NotFound(w, r)
	}))
	t.Cleanup(server.Close)
	t.Setenv(download.UpstreamVariable, "dl.k8s.io="+server.URL)
	t.Setenv(download.OfflineVariable, "")
	return &requests
}

func TestResolve(t *testing.T) {
	requests := serveMarkers(t)
	for _, tc := range []struct {
		request, want string
		requests      int32
	}{
		{"v1.36.1", "v1.36.1", 0},
		{"1.38.0-rc.1", "v1.38.0-rc.1", 0},
		{"v1.23.17", "v1.23.17", 0},
		{"v1.23", "v1.23.17", 0},
		{"1.36", "v1.36.8", 0},
		{"ci/" + ciBuild, ciBuild, 0},
		{"v1.30", "v1.30.14", 1},
		{"stable", "v1.37.4", 1},
		{"stable-1", "v1.37.4", 1},
		{"stable-1.36", "v1.36.9", 1},
		{"latest", "v1.38.0-beta.0", 1},
		{"latest-1.38", "v1.38.0-rc.1", 1},
		{"ci/latest", ciBuild, 1},
		{"ci/latest-1.36", "v1.36.9-12+0123456789abcd", 1},
	} {
		requests.Store(0)
		lookup := Upstream(t.Context(), nil)
		for range 2 {
			if got, err := Resolve(tc.request, rows, lookup); got != tc.want || err != nil {
				t.Errorf("%s: got %q, %v; want %s", tc.request, got, err, tc.want)
			}
		}
		if got := requests.Load(); got != tc.requests {
			t.Errorf("%s: %d requests, want %d", tc.request, got, tc.requests)
		}
	}
}

func TestResolveErrors(t *testing.T) {
	serveMarkers(t)
	for _, tc := range []struct {
		request, want string
		code          int
	}{
		{"v1.24.17", "v1.24.17 is not supported", failure.CodeUsage},
		{"v1.24", "v1.24 is not supported", failure.CodeUsage},
		{"stable-1.9", "v1.9 is not supported", failure.CodeUsage},
		{"v1.99", "stable-1.99 does not exist", failure.CodeUsage},
		{"v1", "is not a Kubernetes version", failure.CodeUsage},
		{"v2.1", "is not a Kubernetes version", failure.CodeUsage},
		{"ci/stable", "is not a Kubernetes version", failure.CodeUsage},
		{"ci/v1.36", "is not a Kubernetes version", failure.CodeUsage},
		{"stable/../x", "is not a Kubernetes version", failure.CodeUsage},
		{"stable-1.29", `contains "<html>"`, failure.CodeFailed},
	} {
		_, err := Resolve(tc.request, rows, Upstream(t.Context(), nil))
		if err == nil || !strings.Contains(err.Error(), tc.want) || failure.Code(err) != tc.code {
			t.Errorf("%s: got %v with status %d, want %q with %d", tc.request, err, failure.Code(err), tc.want, tc.code)
		}
	}
}

func TestResolveOffline(t *testing.T) {
	requests := serveMarkers(t)
	lookup := Upstream(t.Context(), nil)
	t.Setenv(download.OfflineVariable, "1")
	if _, err := Resolve("stable", rows, lookup); !errors.Is(err, download.ErrUnavailable) || requests.Load() != 0 {
		t.Errorf("got %v after %d requests", err, requests.Load())
	}
}
