package load

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"

	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

type hostWith struct {
	provider.HostCluster
	at string
}

func (h hostWith) Registry(context.Context) (provider.Registry, error) {
	return provider.Registry{Here: h.at, InPods: h.at, Plain: true}, nil
}

// Nodes pull the images from a registry that uses token authentication. They cannot pull from a
// registry that requires the user's password, so kluster streams the images to them instead.
func TestLoadByRegistry(t *testing.T) {
	for scheme, wantPulled := range map[string]int32{"Bearer": 2, "Basic": 0} {
		env, p, nodes := loading(t)
		var uploads, pulled atomic.Int32
		store := registry.New(registry.Logger(slog.NewLogLogger(slog.DiscardHandler, 0)))
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path == "/token":
				fmt.Fprintf(w, `{"token": %q}`, r.FormValue("scope"))
			case !strings.HasPrefix(r.Header.Get("Authorization"), scheme):
				w.Header().Set("WWW-Authenticate", scheme+` realm="http://`+r.Host+`/token"`)
				w.WriteHeader(http.StatusUnauthorized)
			default:
				if r.Method == http.MethodPut {
					uploads.Add(1)
				}
				store.ServeHTTP(w, r)
			}
		}))
		defer server.Close()
		at := server.Listener.Addr().String()
		p.HostCluster, p.Auth = hostWith{at: at}, map[string]provider.Credentials{at: {Username: "me", Password: "hidden"}}
		p.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
			if cmd.Args[0] == nodespec.NodeBinary {
				var pull imagestream.Pull
				var stream bytes.Buffer
				if err := json.NewDecoder(cmd.Stdin).Decode(&pull); err != nil || strings.Contains(pull.Authorization, "push") {
					t.Errorf("the node got %q, %v", pull.Authorization, err)
				}
				if pull.Write(ctx, server.Client(), &stream) != nil {
					return 1
				}
				pulled.Add(1)
				cmd.Args, cmd.Stdin = cmd.Args[2:], &stream
			}
			return nodes.handle(ctx, n, cmd)
		}
		err := Run(t.Context(), env, Options{Cluster: "a", Archive: nodes.archive(t, nodes.image(t, "app:1", 3)), Verify: true})
		if err != nil || len(nodes.nodes()) != 2 || uploads.Load() != 3 || pulled.Load() != wantPulled {
			t.Errorf("%s: %v have it after %d uploads and %d pulls: %v", scheme, nodes.nodes(), uploads.Load(), pulled.Load(), err)
		}
	}
}
