package providertest

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-containerregistry/pkg/registry"

	"github.com/kluster-project/kluster/provider"
)

// PrivateRegistry starts a registry on loopback that requires login, and returns its address. Wrong
// credentials get the given HTTP status. To mimic Quay, so do manifest requests while the registry
// is empty.
func PrivateRegistry(t *testing.T, login provider.Credentials, status int) string {
	t.Helper()
	var exists atomic.Bool
	store := registry.New(registry.Logger(slog.NewLogLogger(slog.DiscardHandler, 0)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/token":
			user, password, _ := r.BasicAuth()
			if (provider.Credentials{Username: user, Password: password, IdentityToken: r.FormValue("refresh_token")}) != login {
				w.WriteHeader(status)
				return
			}
			_, _ = w.Write([]byte(`{"access_token": "granted"}`))
		case r.Header.Get("Authorization") != "Bearer granted":
			w.Header().Set("WWW-Authenticate", `Bearer realm="http://`+r.Host+`/token"`)
			w.WriteHeader(http.StatusUnauthorized)
		case strings.Contains(r.URL.Path, "/manifests/") && !exists.Load():
			w.WriteHeader(status)
		default:
			exists.CompareAndSwap(false, r.Method == http.MethodPut)
			store.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return server.Listener.Addr().String()
}
