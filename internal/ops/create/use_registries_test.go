package create

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/redact"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/registry"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func TestCredentialsForKubelets(t *testing.T) {
	p := clustertest.Engine(t)
	p.Auth = map[string]provider.Credentials{
		"docker.io": {Username: "me", Password: "hub-secret"}, "r.example:5000": {Username: "you", Password: "with:colon"},
	}
	cfg := wanted(t, "c", 1).Config
	cfg.Registries.Credentials = []string{"docker.io", "r.example:5000"}
	secrets, err := readCredentials(t.Context(), clustertest.Env(t, p), cfg)
	if err != nil {
		t.Fatal(err)
	}
	if len(secrets) != 1 || secrets[0].Path != "/var/lib/kubelet/config.json" || secrets[0].Mode != 0o600 {
		t.Fatalf("files %+v", secrets)
	}
	var got registry.DockerConfig
	if err := json.Unmarshal(secrets[0].Data, &got); err != nil {
		t.Fatal(err)
	}
	passwords := map[string]string{}
	for of, auth := range got.Auths {
		passwords[of] = auth.Secret()
	}
	if diff := cmp.Diff(map[string]string{"https://index.docker.io/v1/": "hub-secret", "r.example:5000": "with:colon"}, passwords); diff != "" {
		t.Error(diff)
	}
	if text := string(redact.Text([]byte("it said hub-secret and with:colon"))); strings.Contains(text, "secret") || strings.Contains(text, "colon") {
		t.Errorf("a bundle would show %s", text)
	}
}

// TestInvalidCredentials checks that Run rejects unusable credentials before it creates anything.
func TestInvalidCredentials(t *testing.T) {
	broken := errors.New("the helper failed")
	for name, test := range map[string]struct {
		has  provider.Credentials
		fail error
		says string
	}{
		"none":     {says: "credentials for r.example: no username and password found on the host"},
		"no name":  {has: provider.Credentials{Password: "secret"}, says: "no username and password found on the host"},
		"identity": {has: provider.Credentials{Username: "<token>", IdentityToken: "secret"}, says: "the kubelet does not support identity tokens"},
		"helper":   {fail: broken, says: "the helper failed"},
	} {
		t.Run(name, func(t *testing.T) {
			p := clustertest.Engine(t)
			p.Auth = map[string]provider.Credentials{"r.example": test.has}
			p.Fail = func(op, _ string) error {
				if op == "Credentials" {
					return test.fail
				}
				return nil
			}
			opt := wanted(t, "c", 1)
			opt.Config.Registries.Credentials = []string{"r.example"}
			_, err := Run(t.Context(), clustertest.Env(t, p), opt)
			var input *cluster.InputError
			if !errors.As(err, &input) || !strings.Contains(err.Error(), test.says) || strings.Contains(err.Error(), "secret") {
				t.Errorf("err = %v", err)
			}
			if nodes, err := p.Nodes(t.Context(), nil); err != nil || len(nodes) > 0 {
				t.Errorf("nodes %v, %v", nodes, err)
			}
		})
	}
}

func TestNodesTrustExtraCAs(t *testing.T) {
	p := clustertest.Engine(t)
	opt := wanted(t, "c", 1)
	opt.Config.CertificateAuthorities = []clusterconfig.CAFile{{Path: "/a", PEM: []byte("A")}, {Path: "/b", PEM: []byte("B")}}
	opt.Config.Registries.Mirrors = []nodespec.Mirror{{Of: "docker.io", Endpoints: []string{"https://a.example"}}}
	opt.Retain, opt.Wait = true, time.Second
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	// Run fails because the fake nodes have no API server. Only the files copied to the nodes
	// matter here.
	_, _ = Run(ctx, clustertest.Env(t, p), opt)
	for file, want := range map[string]string{
		"/usr/local/share/ca-certificates/kluster-1.crt": "A", "/usr/local/share/ca-certificates/kluster-2.crt": "B",
		"/etc/kluster/mirrors.d/20-user.json": "https://a.example",
	} {
		if text, err := p.ReadFile("c-control-plane-1", file); err != nil || !strings.Contains(string(text), want) {
			t.Errorf("%s is %q, %v", file, text, err)
		}
	}
}

func TestConfiguredProxy(t *testing.T) {
	var host provider.Host
	b := placed(nil, wanted(t, "c", 1).Config)
	host.ProxyEnv = map[string]string{"HTTPS_PROXY": "http://hosts:3128", "NO_PROXY": "hosts.example"}
	node := b.Cfg.Nodes[0]
	b.Cfg.Proxy = &clusterconfig.Proxy{}
	if env := nodeEnv(b, host, node); !maps.Equal(env, map[string]string{"KUBECONFIG": cluster.AdminConf}) {
		t.Errorf("without a proxy: %v", env)
	}
	b.Cfg.Proxy = &clusterconfig.Proxy{HTTP: "http://own:3128", No: []string{"own.example"}}
	env := nodeEnv(b, host, node)
	if _, other := env["HTTPS_PROXY"]; other || env["http_proxy"] != "http://own:3128" || !strings.HasPrefix(env["NO_PROXY"], "own.example,10.244.0.0/16,") {
		t.Errorf("env = %v", env)
	}
}
