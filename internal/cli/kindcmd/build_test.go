package kindcmd

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"crypto/sha512"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

var (
	nodeBinaries = []string{"kubeadm", "kubectl", "kubelet"}
	podBinaries  = []string{"kube-apiserver", "kube-controller-manager", "kube-proxy", "kube-scheduler"}
)

const serverDir = "kubernetes/server/bin/"

// serverArchive returns an archive in upstream's layout before v1.31, omitting the named binaries.
func serverArchive(t *testing.T, version string, without ...string) []byte {
	t.Helper()
	files := map[string]string{"kubernetes/LICENSES": "", serverDir + "mounter": "", serverDir + "kube-apiserver.docker_tag": version + "\n"}
	for _, name := range slices.Concat(nodeBinaries, podBinaries) {
		files[serverDir+name] = "the binary " + name
	}
	for _, name := range without {
		delete(files, serverDir+name)
	}
	return compressed(t, files)
}

// smallestArchive returns an archive with only the files that kind reads. Its images have their binaries in dir.
func smallestArchive(t *testing.T, version, dir string) []byte {
	t.Helper()
	files := map[string]string{"kubernetes/version": version + "\n"}
	for _, name := range nodeBinaries {
		files[serverDir+name] = "the binary " + name
	}
	for _, binary := range podBinaries {
		header := tar.Header{Name: dir + binary, Typeflag: tar.TypeReg}
		base, baseErr := providertest.Layer(providertest.File{Header: header, Data: []byte("an older build")})
		top, topErr := providertest.Layer(providertest.File{Header: header, Data: []byte("the binary " + binary)})
		if err := errors.Join(baseErr, topErr); err != nil {
			t.Fatal(err)
		}
		img, err := mutate.AppendLayers(empty.Image, base, top)
		var saved strings.Builder
		if err == nil {
			err = tarball.Write(name.MustParseReference("registry.example/component:1"), img, &saved)
		}
		if err != nil {
			t.Fatal(err)
		}
		files[serverDir+binary+".tar"] = saved.String()
	}
	return compressed(t, files)
}

func compressed(t *testing.T, files map[string]string) []byte {
	t.Helper()
	var b bytes.Buffer
	packed := gzip.NewWriter(&b)
	w := tar.NewWriter(packed)
	for name, text := range files {
		if err := w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(text))}); err != nil {
			t.Fatal(err)
		}
		if _, err := w.Write([]byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(w.Close(), packed.Close()); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

// TestBuildFromArchive checks that the node image uses the binaries from a local or remote archive,
// and that a corrupt archive is rejected.
func TestBuildFromArchive(t *testing.T) {
	good := serverArchive(t, "v1.37.9-rc.1_1234")
	published := map[string][]byte{
		"/server.tar.gz": good, "/server.tar.gz.sha512": fmt.Appendf(nil, "%x", sha512.Sum512(good)),
		"/changed.tar.gz": good, "/changed.tar.gz.sha512": fmt.Appendf(nil, "%x", sha512.Sum512(nil)),
		"/unsigned.tar.gz": good, "/bucket/server.tar.gz": good,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if data, ok := published[r.URL.Path]; ok {
			_, _ = w.Write(data)
			return
		}
		if r.URL.RawQuery != "" || strings.HasPrefix(r.URL.Path, "/bucket/") {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		http.NotFound(w, r)
	}))
	defer server.Close()
	dir := t.TempDir()
	file := func(name string, data []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, data, 0o644); err != nil {
			t.Fatal(err)
		}
		return path
	}
	binaries := map[string]string{}
	for _, name := range slices.Concat(nodeBinaries, podBinaries) {
		binaries[name] = file(name, []byte("the binary "+name))
	}
	recipe, err := nodeimage.Resolve(t.Context(), nodeimage.Spec{Kubernetes: "v1.37.3", Source: nodeimage.SourceAuto, Arch: runtime.GOARCH, Overrides: binaries}, nodeimage.Env{})
	if err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		source, says string
		pin          []byte // the content that the user pins
		fails        bool
	}{
		"file":           {source: file("server.tar.gz", good)},
		"smallest":       {source: file("small.tar.gz", smallestArchive(t, "v1.37.3", "usr/local/bin/"))},
		"URL":            {source: server.URL + "/server.tar.gz"},
		"no checksum":    {source: server.URL + "/unsigned.tar.gz", says: "cannot verify " + server.URL + "/unsigned.tar.gz", fails: true},
		"bucket":         {source: server.URL + "/bucket/server.tar.gz", says: "KLUSTER_PINS", fails: true},
		"pinned":         {source: server.URL + "/unsigned.tar.gz", pin: good},
		"signed URL":     {source: server.URL + "/unsigned.tar.gz?signature=secret", pin: good},
		"pin over a sum": {source: server.URL + "/changed.tar.gz", pin: good},
		"wrong pin":      {source: server.URL + "/server.tar.gz", pin: []byte("other"), says: "failed verification", fails: true},
		"dirty":          {source: file("dirty.tar.gz", serverArchive(t, "v1.37.3-dirty"))},
		"wrong checksum": {source: server.URL + "/changed.tar.gz", says: "/changed.tar.gz failed verification", fails: true},
		"missing URL":    {source: server.URL + "/none.tar.gz", says: "/none.tar.gz.sha512: the server returned 404", fails: true},
		"truncated":      {source: file("cut.tar.gz", good[:len(good)/2]), says: "unexpected EOF", fails: true},
		"text":           {source: file("text.tar.gz", []byte("not an archive")), says: "is not a Kubernetes server archive: gzip", fails: true},
		"no kubelet":     {source: file("client.tar.gz", serverArchive(t, "v1.37.9", "kubelet")), says: "missing " + serverDir + "kubelet", fails: true},
		"other image":    {source: file("odd.tar.gz", smallestArchive(t, "v1.37.3", "opt/")), says: "has no /usr/local/bin/kube-apiserver", fails: true},
		"too old":        {source: file("old.tar.gz", serverArchive(t, "v1.20.0")), says: "Kubernetes v1.20.0 is not supported", fails: true},
	} {
		t.Run(name, func(t *testing.T) {
			k := newKind(t)
			if test.pin != nil {
				address, _, _ := strings.Cut(test.source, "?")
				k.env["KLUSTER_PINS"] = file(name+".pins", fmt.Appendf(nil, "%x  %s\n", sha256.Sum256(test.pin), address))
			}
			code, _, stderr := k.run("build", "node-image", test.source)
			if (code != 0) != test.fails || !strings.Contains(stderr, test.says) {
				t.Errorf("got status %d and %q, want failure %t and %q", code, stderr, test.fails, test.says)
			}
			if code == 0 && k.built != recipe.Ref() {
				t.Errorf("built %s, want %s", k.built, recipe.Ref())
			}
		})
	}
}

func TestBuildFromChangedDevelopmentBranch(t *testing.T) {
	archive := filepath.Join(t.TempDir(), "server.tar.gz")
	if err := os.WriteFile(archive, serverArchive(t, "v1.39.0-alpha.0.12_0123456789abcd-dirty"), 0o644); err != nil {
		t.Fatal(err)
	}
	k := newKind(t)
	if code, _, stderr := k.run("build", "node-image", archive); code != 0 || !strings.Contains(k.built, ":v1.39.0-alpha.0.12_") {
		t.Errorf("got status %d, image %q and %q, want an image of v1.39.0-alpha.0.12", code, k.built, stderr)
	}
}

func TestBuildFromVersionLabel(t *testing.T) {
	const version = "v1.36.9-12+0123456789abcd"
	mux := http.NewServeMux()
	mux.HandleFunc("/ci/latest-1.36.txt", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, version) })
	server := httptest.NewServer(mux)
	defer server.Close()
	t.Setenv(download.UpstreamVariable, "dl.k8s.io="+server.URL)
	k := newKind(t)
	if code, _, stderr := k.run("build", "node-image", "ci/latest-1.36"); code != 0 || !strings.Contains(k.built, ":v1.36.9-12_0123456789abcd-") {
		t.Errorf("code %d, built %+v, stderr %q", code, k.built, stderr)
	}
	k.env[download.OfflineVariable] = "1"
	if code, _, stderr := k.run("build", "node-image", server.URL+"/server.tar.gz"); code == 0 || !strings.Contains(stderr, "cannot download") {
		t.Errorf("offline: code %d, stderr %q", code, stderr)
	}
}
