package kindcmd

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha512"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/download"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// serverArchive returns an archive in upstream's layout, omitting the named binaries.
func serverArchive(t *testing.T, version string, without ...string) []byte {
	t.Helper()
	files := map[string]string{"kubernetes/LICENSES": "", "kubernetes/server/bin/mounter": "", "kubernetes/server/bin/" + versionFile: version + "\n"}
	for _, name := range serverBinaries {
		files["kubernetes/server/bin/"+name] = "the binary " + name
	}
	for _, name := range without {
		delete(files, "kubernetes/server/bin/"+name)
	}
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
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	if err := packed.Close(); err != nil {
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
		"/unsigned.tar.gz": good,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if data, ok := published[r.URL.Path]; ok {
			_, _ = w.Write(data)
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
	for _, name := range serverBinaries {
		binaries[name] = file(name, []byte("the binary "+name))
	}
	recipe, err := nodeimage.Resolve(t.Context(), nodeimage.Spec{Kubernetes: "v1.37.3", Source: nodeimage.SourceAuto, Arch: runtime.GOARCH, Overrides: binaries}, nodeimage.Env{})
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct{ source, want string }{
		{file("server.tar.gz", good), ""},
		{server.URL + "/server.tar.gz", ""},
		{server.URL + "/unsigned.tar.gz", "WARNING: no checksum is published"},
		{server.URL + "/changed.tar.gz", "ERROR: error building node image: checksum mismatch: " + server.URL + "/changed.tar.gz does not match"},
		{server.URL + "/none.tar.gz", "ERROR: error building node image: " + server.URL + "/none.tar.gz: file does not exist"},
		{file("cut.tar.gz", good[:len(good)/2]), "is not a Kubernetes server archive: unexpected EOF"},
		{file("text.tar.gz", []byte("no archive, but text")), "is not a Kubernetes server archive: gzip: invalid header"},
		{file("client.tar.gz", serverArchive(t, "v1.37.9", "kubelet")), "missing kubernetes/server/bin/kubelet"},
		{file("old.tar.gz", serverArchive(t, "v1.20.0")), "Kubernetes v1.20.0 is not supported"},
	} {
		k := newKind(t)
		code, _, stderr := k.run("build", "node-image", test.source)
		if fails := strings.Contains(stderr, "ERROR"); fails != (code != 0) || !strings.Contains(stderr, test.want) {
			t.Errorf("%s: code %d, stderr %q", test.source, code, stderr)
		}
		if code == 0 && k.built != recipe.Ref() {
			t.Errorf("%s: built %s, want %s", test.source, k.built, recipe.Ref())
		}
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
