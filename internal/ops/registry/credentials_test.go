package registry

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/redact"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// TestCredentialsOfExistingCluster checks that credentials are added for the named registries, and
// that existing credentials are refreshed.
func TestCredentialsOfExistingCluster(t *testing.T) {
	p := clustertest.EngineWith(t, "var/lib/kubelet/none")
	clustertest.Running(t, p, "c")
	env := clustertest.Env(t, p)
	p.Auth = map[string]provider.Credentials{"docker.io": {Username: "me", Password: "first"}, "r.example": {Username: "me", Password: "second"}}
	if _, err := SetCredentials(t.Context(), env, "c", nil); err == nil || !strings.Contains(err.Error(), "has no registry credentials") {
		t.Errorf("err = %v", err)
	}
	for _, name := range []string{"docker.io", "r.example"} {
		if given, err := SetCredentials(t.Context(), env, "c", []string{name}); err != nil || len(given) != 1 || given[0] != name {
			t.Fatalf("%v, %v", given, err)
		}
	}
	p.Auth["docker.io"] = provider.Credentials{Username: "me", Password: "third"}
	given, err := SetCredentials(t.Context(), env, "c", nil)
	if diff := cmp.Diff([]string{"docker.io", "r.example"}, given); err != nil || diff != "" {
		t.Fatal(err, diff)
	}
	for _, node := range []string{"c-control-plane-1", "c-worker-1"} {
		text, err := p.ReadFile(node, cluster.PullSecrets)
		var got DockerConfig
		if err := errors.Join(err, json.Unmarshal(text, &got)); err != nil {
			t.Fatal(err)
		}
		passwords := map[string]string{}
		for of, auth := range got.Auths {
			passwords[of] = auth.Secret()
		}
		if diff := cmp.Diff(map[string]string{dockerHub: "third", "r.example": "second"}, passwords); diff != "" {
			t.Errorf("%s: %s", node, diff)
		}
	}
	if _, err := p.ReadFile("c-lb", cluster.PullSecrets); err == nil {
		t.Error("the load balancer has credentials")
	}
	delete(p.Auth, "r.example")
	if _, err := SetCredentials(t.Context(), env, "c", nil); err == nil || !strings.Contains(err.Error(), "r.example") {
		t.Errorf("err = %v", err)
	}
}

// TestUsersOwnSecretsStay checks that kluster preserves anything the user added to the credentials
// file.
func TestUsersOwnSecretsStay(t *testing.T) {
	p := clustertest.EngineWith(t, "var/lib/kubelet/none")
	clustertest.Running(t, p, "c")
	env := clustertest.Env(t, p)
	p.Auth = map[string]provider.Credentials{"r.example": {Username: "me", Password: "new"}}
	lay := func(text string) {
		t.Helper()
		archive, err := cluster.TarOf([]nodespec.File{{Path: cluster.PullSecrets, Mode: 0o600, Data: []byte(text)}}, time.Now())
		if err == nil {
			err = p.CopyTo(t.Context(), "c-worker-1", "/", archive)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	lay(`{"credHelpers":{"h.example":"helper"},"auths":{"o.example":{"username":"a","password":"b"},"r.example":{"auth":"b2xk"}}}`)
	if _, err := SetCredentials(t.Context(), env, "c", []string{"r.example"}); err != nil {
		t.Fatal(err)
	}
	text, err := p.ReadFile("c-worker-1", cluster.PullSecrets)
	want := `{"auths":{"o.example":{"username":"a","password":"b"},"r.example":{"auth":"bWU6bmV3"}},"credHelpers":{"h.example":"helper"}}`
	if err != nil || string(text) != want {
		t.Errorf("%s, %v", text, err)
	}
	lay("{")
	if _, err := SetCredentials(t.Context(), env, "c", []string{"r.example"}); err == nil || !strings.Contains(err.Error(), "reading registry credentials on c-worker-1") {
		t.Errorf("err = %v", err)
	}
}

// TestSecretsOfNodesAreHidden checks that credentials stored in the nodes are redacted. If the user
// put them there, kluster has no other way to learn them.
func TestSecretsOfNodesAreHidden(t *testing.T) {
	p := clustertest.EngineWith(t, "var/lib/kubelet/none")
	clustertest.Running(t, p, "c")
	env := clustertest.Env(t, p)
	nodes, err := cluster.Machines(t.Context(), env, "c")
	if err != nil {
		t.Fatal(err)
	}
	file := nodespec.File{Path: cluster.PullSecrets, Mode: 0o600, Data: []byte(`{"auths":{"r.example":{"auth":"bWU6b25seS1pbi10aGUtbm9kZQ=="},"o.example":{"password":"other-form"}}}`)}
	for i, text := range [][]byte{file.Data, []byte("{")} {
		file.Data = text
		archive, err := cluster.TarOf([]nodespec.File{file}, time.Now())
		if err == nil {
			err = p.CopyTo(t.Context(), nodes[i].ID, "/", archive)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	HideSecrets(t.Context(), nodes)
	if text := string(redact.Text([]byte("only-in-the-node bWU6b25seS1pbi10aGUtbm9kZQ== other-form"))); text != "(redacted) (redacted) (redacted)" {
		t.Errorf("a bundle would show %s", text)
	}
}
