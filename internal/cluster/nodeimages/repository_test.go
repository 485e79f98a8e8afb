package nodeimages

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

// publicRegistry serves anonymous clients and refuses every login.
func publicRegistry(t *testing.T) string {
	t.Helper()
	store := registry.New(registry.Logger(slog.NewLogLogger(slog.DiscardHandler, 0)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _, loggedIn := r.BasicAuth()
		switch {
		case loggedIn:
			w.WriteHeader(http.StatusForbidden)
		case r.URL.Path == "/token":
			_, _ = w.Write([]byte(`{"token": "anonymous"}`))
		case r.Header.Get("Authorization") == "":
			w.Header().Set("WWW-Authenticate", `Bearer realm="http://`+r.Host+`/token"`)
			w.WriteHeader(http.StatusUnauthorized)
		default:
			store.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}

// brokenLogin is a provider whose credentials are expired or cannot be read.
type brokenLogin struct {
	provider.Provider
	err error
}

func (p brokenLogin) Abilities() provider.Abilities {
	abilities := p.Provider.Abilities()
	abilities.Credentials = func(context.Context, string) (provider.Credentials, error) {
		if p.err != nil {
			return provider.Credentials{}, p.err
		}
		return provider.Credentials{Username: "me", Password: "expired"}, nil
	}
	return abilities
}

func TestThePublishedRepositoryIsSearchedDespiteABrokenLogin(t *testing.T) {
	for problem, lookupErr := range map[string]error{"expired": nil, "no helper": errors.New("docker-credential-desktop not found")} {
		t.Run(problem, func(t *testing.T) {
			f := newFinder(t)
			f.Repository = publicRegistry(t) + "/node"
			f.Provider = brokenLogin{f.Provider, lookupErr}
			if _, err := Find(t.Context(), f.Env, Options{}, "registry", status.Discard); !errors.Is(err, download.ErrUnavailable) {
				t.Errorf("got %v, want the answer that the image is not published", err)
			}
		})
	}
}

func TestTheEnginePullsWhatKlusterCannotReach(t *testing.T) {
	closed := httptest.NewServer(nil)
	closed.Close()
	f := newFinder(t)
	f.Repository = closed.Listener.Addr().String() + "/node"
	ref, img, _ := f.image(Options{Source: nodeimage.SourceRelease})
	engine := providertest.New()
	var pulled string
	engine.Pull = func(ctx context.Context, published string) error {
		pulled = published
		return engine.LoadImage(ctx, published, img, nil)
	}
	f.Provider = otherArch{engine}
	if got, err := Find(t.Context(), f.Env, Options{}, "registry", status.Discard); got != ref || err != nil {
		t.Fatalf("got %q, %v", got, err)
	}
	if _, err := engine.Image(t.Context(), ref); err != nil {
		t.Error(err)
	}
	if _, err := engine.Image(t.Context(), pulled); !errors.Is(err, provider.ErrNotFound) {
		t.Errorf("%s would keep kluster prune from removing the image: %v", pulled, err)
	}
}
