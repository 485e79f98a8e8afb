package docker

import (
	"net/http"
	"slices"
	"testing"

	"github.com/docker/docker/api/types/registry"
	"github.com/docker/docker/api/types/system"

	"github.com/kluster-project/kluster/internal/base/encode"
)

// engineWith connects to a fake engine that describes itself with info.
func engineWith(t *testing.T, info system.Info) *Provider {
	t.Helper()
	fakeEngine(t, "1.51", "linux", func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/info":
			_, _ = w.Write(encode.JSON(info))
		case "/version":
			_, _ = w.Write([]byte("{}"))
		default:
			http.NotFound(w, r)
		}
	})
	p, err := New(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	return p
}

func TestHostHasHubMirrors(t *testing.T) {
	want := []string{"https://mirror.example/"}
	host, err := engineWith(t, system.Info{RegistryConfig: &registry.ServiceConfig{Mirrors: want}}).Host(t.Context())
	if err != nil || !slices.Equal(host.HubMirrors, want) {
		t.Errorf("got %q, %v", host.HubMirrors, err)
	}
}
