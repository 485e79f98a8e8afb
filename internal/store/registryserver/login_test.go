package registryserver

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/provider"
)

// loggedIn returns an engine whose user has logged in to three registries.
func loggedIn(t *testing.T) *providertest.Provider {
	t.Helper()
	p := engine(t)
	p.Auth = map[string]provider.Credentials{
		"r.example":     {Username: "me", Password: "secret-of-registry"},
		"10.0.0.7:5000": {Username: "me", Password: "secret-of-url"},
		"docker.io":     {Username: "me", Password: "secret-of-hub"},
	}
	return p
}

func startCache(t *testing.T, m *Servers, s Spec, registries ...string) {
	t.Helper()
	if err := m.Ensure(t.Context(), s, imageOf); err != nil {
		t.Fatal(err)
	}
	if err := m.ShareLogin(t.Context(), s, registries); err != nil {
		t.Fatal(err)
	}
}

// passwordOf returns the password with which a cache pulls, or "".
func passwordOf(t *testing.T, p provider.Provider, s Spec) string {
	t.Helper()
	if p.Stat(t.Context(), s.Name(), credentialsFile) != nil {
		return ""
	}
	var held login
	if err := json.Unmarshal(read(t, p, s.Name(), credentialsFile), &held); err != nil {
		t.Fatal(err)
	}
	return held.Secret
}

func TestACacheGetsOnlyARequestedLogin(t *testing.T) {
	const url = "http://10.0.0.7:5000"
	for name, test := range map[string]struct {
		spec       Spec
		registries []string
		want       string
	}{
		"no request":             {spec: Cache("r.example", "")},
		"another registry":       {spec: Cache("r.example", ""), registries: []string{"docker.io"}},
		"its registry":           {spec: Cache("r.example", ""), registries: []string{"r.example"}, want: "secret-of-registry"},
		"Docker Hub":             {spec: Cache("docker.io", ""), registries: []string{"docker.io"}, want: "secret-of-hub"},
		"a URL on another host":  {spec: Cache("r.example", url), registries: []string{"r.example"}},
		"the host of such a URL": {spec: Cache("r.example", url), registries: []string{"10.0.0.7:5000"}, want: "secret-of-url"},
	} {
		t.Run(name, func(t *testing.T) {
			p := loggedIn(t)
			m, n := manager(p)
			startCache(t, m, test.spec, test.registries...)

			if got := passwordOf(t, p, test.spec); got != test.want {
				t.Errorf("the cache has the password %q, want %q", got, test.want)
			}
			elsewhere := fmt.Sprint(string(read(t, p, test.spec.Name(), configFile)), string(read(t, p, test.spec.Name(), helperFile)), p.Calls())
			if strings.Contains(elsewhere, "secret-of") || len(n.output) > 0 {
				t.Errorf("got the notes %q, and a password in %s; want neither", n.output, elsewhere)
			}
		})
	}
}

func TestAnExistingLoginIsNamedAndKept(t *testing.T) {
	p := loggedIn(t)
	m, n := manager(p)
	s := Cache("r.example", "http://10.0.0.7:5000")
	startCache(t, m, s, "10.0.0.7:5000")
	startCache(t, m, s)

	const command = "kluster registry delete --force r.example && kluster registry create --cache r.example=http://10.0.0.7:5000"
	if len(n.output) != 1 || !strings.Contains(n.output[0], "the login of me") || !strings.HasSuffix(n.output[0], command) {
		t.Errorf("got the notes %q, want one with the user and %q", n.output, command)
	}
	if got := passwordOf(t, p, s); got != "secret-of-url" {
		t.Errorf("the cache has the password %q, want the one that the first cluster gave it", got)
	}
}

func TestOnlyAnExistingLoginIsRefreshed(t *testing.T) {
	p := loggedIn(t)
	m, _ := manager(p)
	private, anonymous := Cache("r.example", ""), Cache("docker.io", "")
	startCache(t, m, private, "r.example")
	startCache(t, m, anonymous)
	p.Auth["r.example"] = provider.Credentials{Username: "me", Password: "new"}

	caches, err := m.List(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, cache := range caches {
		if err := m.RefreshLogin(t.Context(), cache, []string{"r.example", "docker.io"}); err != nil {
			t.Fatal(err)
		}
	}

	for s, want := range map[Spec]string{private: "new", anonymous: ""} {
		if got := passwordOf(t, p, s); got != want {
			t.Errorf("%s has the password %q, want %q", s, got, want)
		}
	}
}

func TestHelperWithoutALoginIsAnonymous(t *testing.T) {
	script := helperOf(Cache("ghcr.io", ""), filepath.Join(t.TempDir(), "missing.json"))
	cmd := exec.CommandContext(t.Context(), "sh", "-c", string(script))
	cmd.Stdin = strings.NewReader("ghcr.io")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}

	var got login
	if err := json.Unmarshal(out, &got); err != nil || got != (login{}) {
		t.Errorf("got %s and error %v, want an empty login", out, err)
	}
}
