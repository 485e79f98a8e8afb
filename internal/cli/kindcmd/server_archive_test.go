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
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/download"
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

// TestBuildOfAnArchive: the image uses the binaries from a local or remote archive. A corrupt
// archive is rejected.
func TestBuildOfAnArchive(t *testing.T) {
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
	for _, test := range []struct{ source, says string }{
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
		code, _, talk := k.run("build", "node-image", test.source)
		if fails := strings.Contains(talk, "ERROR"); fails != (code != 0) || !strings.Contains(talk, test.says) {
			t.Errorf("%s: code %d, said %q", test.source, code, talk)
		}
		if built := k.clusters.built; code == 0 && (built.Kubernetes != "v1.37.3" || k.clusters.programs["kubelet"] != "the binary kubelet" || len(k.clusters.programs) != len(serverBinaries)) {
			t.Errorf("%s: built of %+v, %v", test.source, built, k.clusters.programs)
		}
	}
}

func TestBuildOfALabel(t *testing.T) {
	const version = "v1.36.9-12+0123456789abcd"
	mux := http.NewServeMux()
	mux.HandleFunc("/ci/latest-1.36.txt", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, version) })
	server := httptest.NewServer(mux)
	defer server.Close()
	t.Setenv(download.UpstreamVariable, "dl.k8s.io="+server.URL)
	k := newKind(t)
	if code, _, talk := k.run("build", "node-image", "ci/latest-1.36"); code != 0 || k.clusters.built.Kubernetes != version {
		t.Errorf("code %d, built %+v, said %q", code, k.clusters.built, talk)
	}
	k.env[download.OfflineVariable] = "1"
	if code, _, talk := k.run("build", "node-image", server.URL+"/server.tar.gz"); code == 0 || !strings.Contains(talk, "cannot download") {
		t.Errorf("offline: code %d, said %q", code, talk)
	}
}
