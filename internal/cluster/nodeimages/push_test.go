package nodeimages

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/provider"
)

type hostWithRegistry struct {
	provider.HostCluster
	at string
}

func (h hostWithRegistry) Registry(context.Context) (provider.Registry, error) {
	return provider.Registry{Here: h.at, InPods: h.at, Plain: true}, nil
}

// loggedIn returns an Env that has credentials for the host cluster's registry.
func loggedIn(at string, login provider.Credentials) *cluster.Env {
	p := providertest.New()
	p.HostCluster, p.Auth = hostWithRegistry{at: at}, map[string]provider.Credentials{at: login}
	return &cluster.Env{Provider: p}
}

func TestPodsGetOnlyPullTokens(t *testing.T) {
	const password = "personal-token"
	encoded := base64.StdEncoding.EncodeToString([]byte(password))
	jwt := func(claims string) string {
		return "e30." + base64.RawURLEncoding.EncodeToString([]byte("{"+claims+"}")) + ".c2ln"
	}
	const pull = `{"type": "repository", "name": "kluster/layers", "actions": ["pull"]}`
	for name, tt := range map[string]struct {
		token  string
		passed bool
	}{
		"pull only":          {jwt(`"access": [` + pull + `]`), true},
		"the password":       {token: password},
		"password in base64": {token: encoded},
		"opaque":             {token: "a.b.c"},
		"no access claim":    {token: jwt(`"sub": "me"`)},
		"push":               {token: jwt(`"access": [{"type": "repository", "name": "kluster/layers", "actions": ["pull", "push"]}]`)},
		"another repository": {token: jwt(`"access": [{"type": "repository", "name": "*", "actions": ["pull"]}]`)},
		"a second grant":     {token: jwt(`"access": [` + pull + `, {"type": "registry", "name": "catalog", "actions": ["*"]}]`)},
		"password in claims": {token: jwt(`"access": [` + pull + `], "upstream": "` + encoded + `"`)},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_, _, known := r.BasicAuth()
				switch {
				case r.URL.Path == "/token" && known:
					fmt.Fprintf(w, `{"token": %q}`, tt.token)
				case r.URL.Path == "/token":
					fmt.Fprint(w, `{"token": "anonymous"}`)
				case r.Header.Get("Authorization") == "":
					w.Header().Set("WWW-Authenticate", `Bearer realm="http://`+r.Host+`/token"`)
					w.WriteHeader(http.StatusUnauthorized)
				default:
					http.NotFound(w, r)
				}
			}))
			defer server.Close()
			env := loggedIn(server.Listener.Addr().String(), provider.Credentials{Username: "me", Password: password})
			r, err := OpenHostRepository(t.Context(), env, "kluster/layers")
			if err != nil {
				t.Fatal(err)
			}
			want := "Bearer anonymous"
			if tt.passed {
				want = "Bearer " + tt.token
			}
			if got, err := r.ForPods(); err != nil || got.Authorization != want {
				t.Errorf("pods get %q, want %q: %v", got.Authorization, want, err)
			}
		})
	}
}

func TestPodsGetNothingFromPrivateRegistryWithOpaqueTokens(t *testing.T) {
	login := provider.Credentials{Username: "me", Password: "secret"}
	r, err := OpenHostRepository(t.Context(), loggedIn(providertest.PrivateRegistry(t, login, http.StatusForbidden), login), "kluster/layers")
	if err != nil {
		t.Fatal(err)
	}
	if got, err := r.ForPods(); err == nil || got.Authorization != "" {
		t.Errorf("pods get %q, %v", got.Authorization, err)
	}
}

func TestPublishedRepositoryLogins(t *testing.T) {
	identity := provider.Credentials{IdentityToken: "refresh"}
	for name, tt := range map[string]struct {
		login  provider.Credentials
		status int
		fails  bool
	}{
		"identity token": {login: identity, status: http.StatusNotFound},
		"anonymous, 401": {status: http.StatusUnauthorized},
		"anonymous, 403": {status: http.StatusForbidden},
		"wrong password": {login: provider.Credentials{Username: "me", Password: "old"}, status: http.StatusUnauthorized, fails: true},
	} {
		at := providertest.PrivateRegistry(t, identity, tt.status)
		r, err := RegistryAt(t.Context(), loggedIn(at, tt.login), at+"/team/kluster")
		if err != nil {
			t.Fatal(err)
		}
		if _, found, err := r.Image(t.Context(), "kluster/node:a"); found || (err != nil) != tt.fails {
			t.Errorf("%s: found %t, %v", name, found, err)
		}
	}
}
