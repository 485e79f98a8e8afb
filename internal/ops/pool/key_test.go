package pool

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

func keyOf(t *testing.T, env *cluster.Env, cfg *clusterconfig.Cluster) string {
	t.Helper()
	key := wholeKeyOf(t, env, cfg)
	return hash(key.content, key.images)
}

func wholeKeyOf(t *testing.T, env *cluster.Env, cfg *clusterconfig.Cluster) poolKey {
	t.Helper()
	p, err := Open(t.Context(), env)
	if err != nil {
		t.Fatal(err)
	}
	key, err := p.clusters.key(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	return key
}

func TestKey(t *testing.T) {
	p := clustertest.Engine(t)
	env, cfg := clustertest.Env(t, p), clustertest.Config(t, "a", 1)
	key := keyOf(t, env, cfg)
	if keyOf(t, env, clustertest.Config(t, "b", 1)) != key {
		t.Error("the key depends on the name")
	}
	if keyOf(t, env, clustertest.Config(t, "a", 2)) == key {
		t.Error("the key ignores the configuration")
	}
	if keyOf(t, clustertest.Env(t, p), cfg) != key {
		t.Error("the key depends on the cache directory")
	}
	clustertest.Hold(t, p, clustertest.Image, "rebuilt", clustertest.Manifest("v1.36.3"))
	if keyOf(t, env, cfg) == key {
		t.Error("the key ignores the content of the node image")
	}
}

func TestKeyCoversThePrepareSection(t *testing.T) {
	p, chart := clustertest.Engine(t), t.TempDir()
	env, cfg := clustertest.Env(t, p), clustertest.Config(t, "a", 1)
	manifest, values := filepath.Join(t.TempDir(), "app.yaml"), filepath.Join(chart, "values.yaml")
	cfg.Prepare = v1alpha1.Prepare{Images: []string{"example.com/app:dev"}, Manifests: []string{manifest}, Charts: []v1alpha1.Chart{{Chart: chart}}}
	write := func(file, name string) {
		if err := os.WriteFile(file, []byte("apiVersion: v1\nkind: Namespace\nmetadata: {name: "+name+"}"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	build := func(content string) {
		clustertest.Hold(t, p, cfg.Prepare.Images[0], content, clustertest.Manifest("v1.36.3"))
	}
	write(manifest, "a")
	write(values, "a")
	build("a")
	key := keyOf(t, env, cfg)
	if write(manifest, "a"); keyOf(t, env, cfg) != key {
		t.Error("rewriting a manifest with the same content changed the key")
	}
	for what, change := range map[string]func(){
		"manifest": func() { write(manifest, "b") },
		"chart":    func() { write(values, "b") },
		"image":    func() { build("b") },
	} {
		before := wholeKeyOf(t, env, cfg)
		change()
		after := wholeKeyOf(t, env, cfg)
		if sameImages := slices.Equal(after.images, before.images); sameImages == (what == "image") {
			t.Errorf("after a change to the %s, the images are the same: %t", what, sameImages)
		}
		if reusable := after.content == before.content; reusable != (what == "image") {
			t.Errorf("after a change to the %s, loading an image is enough: %t", what, reusable)
		}
		if why := after.changeSince(source{Key: before.content, Inputs: before.inputDigests()}); what == "manifest" && why != manifest+" has changed" {
			t.Errorf("after a change to the manifest, the reason is %q", why)
		}
	}
}

func TestKeyDependsOnContentAndOrderButNotOnPaths(t *testing.T) {
	env := clustertest.Env(t, clustertest.Engine(t))
	keyWith := func(names, contents [2]string) string {
		dir, cfg := t.TempDir(), clustertest.Config(t, "a", 1)
		var files []string
		for i, name := range names {
			files = append(files, filepath.Join(dir, name))
			if err := os.WriteFile(files[i], []byte("apiVersion: v1\nkind: Namespace\nmetadata: {name: "+contents[i]+"}"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		chart := v1alpha1.Chart{Chart: "remote", ValuesFiles: files}
		cfg.Prepare = v1alpha1.Prepare{
			Images: files[:1], Manifests: files[1:], Charts: []v1alpha1.Chart{chart}, Steps: []v1alpha1.PrepareStep{{Manifest: files[1]}, {Chart: &chart}},
		}
		cfg.CertificateAuthorities = []clusterconfig.CAFile{{Path: files[0], PEM: []byte("CA")}}
		return keyOf(t, env, cfg)
	}
	key := keyWith([2]string{"a.yaml", "b.yaml"}, [2]string{"one", "two"})
	if keyWith([2]string{"z.yaml", "c.yaml"}, [2]string{"one", "two"}) != key {
		t.Error("the key depends on paths")
	}
	if keyWith([2]string{"b.yaml", "a.yaml"}, [2]string{"two", "one"}) == key {
		t.Error("the key ignores the order of files")
	}
}

func TestMissingPreparedImageFailsAtOnce(t *testing.T) {
	cfg := clustertest.Config(t, "a", 1)
	cfg.Prepare.Images = []string{"missing:1"}
	e := &engine{env: clustertest.Env(t, clustertest.Engine(t))}
	if _, err := e.key(t.Context(), cfg); failure.Code(err) != failure.CodeUsage {
		t.Errorf("error = %v", err)
	}
}

func TestKeyCoversMountsAndTheProxy(t *testing.T) {
	engine := clustertest.Engine(t)
	env, cfg, dir := clustertest.Env(t, engine), clustertest.Config(t, "a", 1), t.TempDir()
	policy := filepath.Join(t.TempDir(), "policy")
	cfg.Nodes[0].Mounts = []clusterconfig.Mount{{HostPath: policy}, {HostPath: dir}, {HostPath: "/on/another/host"}}
	write := func(file string) func() {
		return func() {
			if err := os.WriteFile(file, []byte(rand.Text()), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, test := range []struct {
		what   string
		change func()
		counts bool
	}{
		{"a mounted file", write(policy), true},
		{"a configuration file in a mounted directory", write(filepath.Join(dir, "scheduler.yaml")), true},
		{"a log in a mounted directory", write(filepath.Join(dir, "audit.log")), false},
		{"the host's proxy", func() { engine.HostInfo.ProxyEnv = map[string]string{"HTTPS_PROXY": "http://" + rand.Text()} }, true},
	} {
		test.change()
		before := keyOf(t, env, cfg)
		test.change()
		if changed := keyOf(t, env, cfg) != before; changed != test.counts {
			t.Errorf("%s changes the key: %t, want %t", test.what, changed, test.counts)
		}
	}
}

// A reproducible build gives each archive the same modification time.
func TestLargeFilesAreDigestedByContent(t *testing.T) {
	file := filepath.Join(t.TempDir(), "image.tar")
	digestWith := func(last byte) string {
		if err := os.WriteFile(file, append(make([]byte, 17<<20), last), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(file, time.Unix(1, 0), time.Unix(1, 0)); err != nil {
			t.Fatal(err)
		}
		digests, err := digestFiles(t.Context(), []string{file})
		if err != nil {
			t.Fatal(err)
		}
		return digests[0]
	}
	if digestWith('a') == digestWith('b') {
		t.Error("different content has the same digest")
	}
}

func TestRenamedEqualsAConfigurationWithThatName(t *testing.T) {
	got, want := encode.JSON(renamed(clustertest.Config(t, "a", 4), "b")), encode.JSON(clustertest.Config(t, "b", 4))
	if string(got) != string(want) {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
