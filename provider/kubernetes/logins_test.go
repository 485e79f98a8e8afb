package kubernetes

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"

	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/provider"
)

func TestRepositoryThatDoesNotExistYet(t *testing.T) {
	login, wrong := provider.Credentials{Username: "me", Password: "secret"}, provider.Credentials{Username: "me", Password: "old"}
	for name, tt := range map[string]struct {
		login             provider.Credentials
		published, absent bool
	}{
		"host registry":              {login: login, absent: true},
		"host registry, wrong login": {login: wrong},
		"host registry, no login":    {},
		"published, no login":        {published: true, absent: true},
		"published, wrong login":     {published: true, login: wrong},
	} {
		t.Run(name, func(t *testing.T) {
			p, at := on(t), providertest.PrivateRegistry(t, login, http.StatusUnauthorized)
			p.opt.Credentials = func(context.Context, string) (provider.Credentials, error) { return tt.login, nil }
			if tt.published {
				p.opt.Published = at + "/node"
			} else {
				t.Setenv(registryVariable, at)
				if _, _, err := p.checkRegistry(t.Context()); (err == nil) != tt.absent {
					t.Errorf("doctor: %v", err)
				}
			}
			if _, err := p.Image(t.Context(), "kluster/node:2"); err == nil || errors.Is(err, provider.ErrNotFound) != tt.absent {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestOIDCLogin(t *testing.T) {
	const token = "e30.eyJleHAiOjk5OTk5OTk5OTk5fQ.c2ln" // {"exp":99999999999}
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer "+token {
			w.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = w.Write([]byte("{}"))
	}))
	defer server.Close()
	file := filepath.Join(t.TempDir(), "config")
	must(t, clientcmd.WriteToFile(api.Config{
		Clusters: map[string]*api.Cluster{"host": {Server: server.URL, InsecureSkipTLSVerify: true}},
		Contexts: map[string]*api.Context{"host": {Cluster: "host", AuthInfo: "me"}},
		AuthInfos: map[string]*api.AuthInfo{"me": {AuthProvider: &api.AuthProviderConfig{
			Name: "oidc", Config: map[string]string{"idp-issuer-url": server.URL, "client-id": "kluster", "id-token": token},
		}}},
	}, file))
	t.Setenv(kubeconfigVariable, file)
	must(t, errorOf(New(t.Context(), Options{Context: "host"})))
}
