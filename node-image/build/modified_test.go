package build

import (
	"os"
	"slices"
	"strings"
	"testing"

	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

const metricsServer = "registry.k8s.io/metrics-server/metrics-server:v0.9.0"

func TestStandInHasItsOwnTag(t *testing.T) {
	const flannel = "ghcr.io/flannel-io/flannel:v0.28.11"
	m := newMachine(t)
	archive, err := OnDemand(t.Context(), []string{metricsServer, flannel}, m.options(t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	expect := func(want ...string) {
		t.Helper()
		src, err := archive.Source(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, img := range src.Images() {
			got = append(got, img.Names...)
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("names: %q, want %q", got, want)
		}
	}
	expect(flannel+"-kluster", metricsServer)
	if err := archive.Rename(flannel); err != nil { // a cluster may refer to the image by its upstream name
		t.Fatal(err)
	}
	expect(flannel, metricsServer)
}

func TestModifiedBuildsAreMarked(t *testing.T) {
	m := newMachine(t)
	for _, tt := range []struct{ kubernetes, component, version, differs string }{
		{"v1.36.3", "kubelet", "v1.36.3", ""},
		{"v1.32.13", "kubelet", "v1.32.13+kluster", "k8s.io/endpointslice v0.32.12"},
		{"v1.36.3", "crio", "v1.36.1+kluster", "cri-client"},
		{"v1.36.3", "registry", "v3.1.2+kluster", "filesystem"},
	} {
		r := m.resolve(nodeimage.Spec{Kubernetes: tt.kubernetes, Runtimes: []string{"cri-o"}, Extra: []string{"registry"}})
		p := r.Program(tt.component)
		if p.Version != tt.version || !strings.Contains(p.Differs, tt.differs) || (p.Differs == "") != (tt.differs == "") {
			t.Errorf("%s: version %s, differs %q", tt.component, p.Version, p.Differs)
		}
		if flags := r.Graph(p.Graph).LDFlags + " "; !strings.Contains(flags, "="+tt.version+" ") {
			t.Errorf("%s does not report %s: %s", tt.component, tt.version, flags)
		}
	}
}

func TestManifestsOfEarlierBundles(t *testing.T) {
	const name = "file-rbac.yaml-a469fa75090b3ab058dd" // the name that commit 28ff0cf used
	dir := t.TempDir()
	if err := cache.Put(t.Context(), dir, name, func(dir string) error { return os.WriteFile(dir+"/rbac.yaml", []byte("roles"), 0o600) }); err != nil {
		t.Fatal(err)
	}
	wanted := []ModuleFile{{Graph: "metrics-server", Path: "manifests/base/rbac.yaml"}}
	got, err := ModuleFiles(t.Context(), wanted, Options{CacheDir: dir, env: nodeimage.Env{Go: dir + "/no-go"}})
	if err != nil || string(got[0][0]) != "roles" {
		t.Errorf("got %q, %v", got, err)
	}
}
