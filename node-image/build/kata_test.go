package build

import (
	"archive/tar"
	"bytes"
	"errors"
	"io"
	"net/http"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/spec/cri"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// zstdArchive returns a .tar.zst archive. An entry "NAME -> TARGET" is a link; any other entry is a
// file that contains its own name.
func zstdArchive(t *testing.T, entries ...string) string {
	t.Helper()
	var buf bytes.Buffer
	zw, err := zstd.NewWriter(&buf)
	if err != nil {
		t.Fatal(err)
	}
	tw := tar.NewWriter(zw)
	for _, entry := range entries {
		if name, target, link := strings.Cut(entry, " -> "); link {
			err = errors.Join(err, tw.WriteHeader(&tar.Header{Name: name, Typeflag: tar.TypeSymlink, Linkname: target}))
			continue
		}
		err = errors.Join(err, tw.WriteHeader(&tar.Header{Name: entry, Size: int64(len(path.Base(entry)))}))
		_, failed := io.WriteString(tw, path.Base(entry))
		err = errors.Join(err, failed)
	}
	if err := errors.Join(err, tw.Close(), zw.Close()); err != nil {
		t.Fatal(err)
	}
	return buf.String()
}

func TestImageWithKata(t *testing.T) {
	const at = "/github.com/kata-containers/kata-containers/releases/download/3.32.0/kata-static-3.32.0-amd64.tar.zst"
	const share = "./opt/kata/share/kata-containers/"
	archive := zstdArchive(t, "./opt/kata/bin/containerd-shim-kata-v2", "./opt/kata/bin/cloud-hypervisor",
		"./opt/kata/libexec/virtiofsd", "./opt/kata/share/defaults/kata-containers/configuration-clh.toml",
		share+"vmlinux-6", share+"vmlinux.container -> vmlinux-6", share+"kata-containers.img -> guest.image", share+"guest.image")
	m, server := newMachine(t), newUpstream(t, map[string]string{at: archive})
	m.env.HTTP = &http.Client{Transport: oneServer{server.address(t), server.Client().Transport}}
	c, err := nodeimage.LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	c.Release("kata").SHA256["v3.32.0/amd64"] = sumOf(archive)
	recipe := func(extra ...string) *nodeimage.Recipe {
		spec := m.spec()
		spec.Extra = extra
		r, err := nodeimage.ResolveFrom(t.Context(), c, spec, m.env)
		if err != nil {
			t.Fatal(err)
		}
		return r
	}
	if slices.ContainsFunc(recipe().Programs, func(p nodeimage.Program) bool { return p.Layer == "kata" }) {
		t.Error("an ordinary image holds Kata Containers")
	}

	opts := Options{CacheDir: t.TempDir(), Sandbox: &fakeSandbox{}}
	// The server has no Debian image, so fill the cache with a build that downloads nothing.
	if _, _, err := Build(t.Context(), recipe(), opts); err != nil {
		t.Fatal(err)
	}
	img, _, err := Build(t.Context(), recipe("kata"), opts)
	if err != nil {
		t.Fatal(err)
	}
	kata, err := cri.GetOCI("kata")
	if err != nil || recipe("kata").Program(kata.Name).Target != kata.Binary {
		t.Fatalf("the shim is not at %s: %v", kata.Binary, err)
	}
	got := files(t, img)
	for name, want := range map[string]string{
		"opt/kluster/programs/kata/kata":        "containerd-shim-kata-v2",
		"opt/kluster/programs/kata/kata-kernel": "vmlinux-6",
		"opt/kluster/programs/kata/kata-guest":  "guest.image",
		kata.Sandbox.File[1:]:                   "configuration-clh.toml",
	} {
		if got[name] != want {
			t.Errorf("%s holds %q, want %q", name, got[name], want)
		}
	}
	if n := server.count(at); n != 1 {
		t.Errorf("%d downloads", n)
	}

	c.Release("kata").SHA256["v3.32.0/amd64"] = sumOf("another archive")
	if _, _, err := Build(t.Context(), recipe("kata"), opts); !errors.As(err, new(*download.ChecksumError)) {
		t.Errorf("with another sum: %v", err)
	}
}

func TestDanglingLinks(t *testing.T) {
	archive := filepath.Join(t.TempDir(), "archive")
	if err := writeFile(archive, strings.NewReader(zstdArchive(t, "circle -> circle", "outside -> "+archive))); err != nil {
		t.Fatal(err)
	}
	for member, want := range map[string]string{"circle": "too many links", "outside": "not in the archive"} {
		if err := unpackMember(archive, member, archive+".out"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", member, err)
		}
	}
}
