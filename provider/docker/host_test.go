package docker

import (
	"encoding/json"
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

func TestHostKnowsItsInsecureRegistries(t *testing.T) {
	tests := []struct {
		name, config string
		wantNeedsTLS bool
		wantInsecure []string
	}{
		{name: "Docker's default", config: `{"InsecureRegistryCIDRs": ["::1/128", "127.0.0.0/8"]}`},
		{name: "another subnet", config: `{"InsecureRegistryCIDRs": ["10.0.0.0/8"]}`, wantNeedsTLS: true},
		{
			name:         "registries by name",
			config:       `{"IndexConfigs": {"docker.io": {"Secure": true}, "localhost:5001": {"Secure": false}}}`,
			wantNeedsTLS: true, wantInsecure: []string{"localhost:5001"},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var info system.Info
			if err := json.Unmarshal([]byte(tt.config), &info.RegistryConfig); err != nil {
				t.Fatal(err)
			}

			host, err := engineWith(t, info).Host(t.Context())

			if err != nil || host.LoopbackNeedsTLS != tt.wantNeedsTLS || !slices.Equal(host.InsecureRegistries, tt.wantInsecure) {
				t.Errorf("got %t, %q, %v; want %t, %q", host.LoopbackNeedsTLS, host.InsecureRegistries, err, tt.wantNeedsTLS, tt.wantInsecure)
			}
		})
	}
}
