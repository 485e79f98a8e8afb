package e2erun

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestOnlyKlusterClustersBypassTheProxy(t *testing.T) {
	clusters := &fakeClusters{api: "https://engine.test:40123"}
	var cleanups cleanups
	defer cleanups.run()
	t.Setenv("NO_PROXY", "")
	t.Setenv("no_proxy", "corp.test")

	own, err := klusterTarget(t.Context(), &Runner{Clusters: clusters}, &cleanups, "c")
	if err != nil {
		t.Fatal(err)
	}
	if own.config.Proxy == nil {
		t.Fatal("got the proxy of the environment for a kluster cluster, want none")
	}
	request := httptest.NewRequestWithContext(t.Context(), http.MethodGet, clusters.api, nil)
	if got, err := own.config.Proxy(request); got != nil || err != nil {
		t.Errorf("got proxy %v, %v; want none", got, err)
	}
	if want := []string{"NO_PROXY=corp.test,engine.test:40123"}; !slices.Equal(own.env, want) {
		t.Errorf("got %q for the suite, want %q", own.env, want)
	}

	file := filepath.Join(t.TempDir(), "config")
	conf, _ := clusters.Kubeconfig(t.Context(), "c", false)
	if err := os.WriteFile(file, conf, 0o600); err != nil {
		t.Fatal(err)
	}
	var opt Options
	opt.Kubeconfig = file
	external, err := existingTarget(t.Context(), nil, opt, &cleanups)
	if err != nil {
		t.Fatal(err)
	}
	if external.config.Proxy != nil || external.env != nil {
		t.Error("got a fixed proxy for an external cluster, want that of the environment")
	}
}
