package build

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/download"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// published returns the files for a test server with upstream's URL layout, keyed by path.
func published(t *testing.T) map[string]string {
	t.Helper()
	archive := gzipped(t, map[string]string{"./bin/ctr": "ctr", "./bin/containerd": "containerd"})
	return map[string]string{
		"/kubelet":                    "kubelet",
		"/c/containerd.tar.gz":        archive,
		"/bad/kubelet":                "something else",
		"/tampered/containerd.tar.gz": gzipped(t, map[string]string{"./bin/ctr": "evil", "./bin/containerd": "containerd"}),
	}
}

// release returns a Program to download from the test server, pinned to the digest of text. If text
// is empty, no digest is pinned.
func release(name, url, member, text string) nodeimage.Program {
	p := nodeimage.Program{Name: name, Version: "v1.36.3", URL: url, Member: member}
	if text != "" {
		p.Digest = nodeimage.DigestOf([]byte(text))
	}
	return p
}

func TestDownload(t *testing.T) {
	files := published(t)
	archive := files["/c/containerd.tar.gz"]
	for name, c := range map[string]struct {
		prog nodeimage.Program
		want any // type of the error
		text string
	}{
		"program":        {release("kubelet", "/kubelet", "", "kubelet"), nil, "kubelet"},
		"archive":        {release("ctr", "/c/containerd.tar.gz", "bin/ctr", archive), nil, "ctr"},
		"wrong content":  {release("kubelet", "/bad/kubelet", "", "kubelet"), new(*download.ChecksumError), "its sha256 is"},
		"wrong archive":  {release("ctr", "/tampered/containerd.tar.gz", "bin/ctr", archive), new(*download.ChecksumError), "its sha256 is"},
		"unverifiable":   {release("kubelet", "/kubelet", "", ""), new(*nodeimage.SpecError), "cannot verify the release of kubelet v1.36.3"},
		"not there":      {release("x", "/x", "", "x"), new(*download.NetworkError), "404 Not Found"},
		"no such member": {release("runc", "/c/containerd.tar.gz", "bin/runc", archive), new(error), "bin/runc is not in the archive"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFetching(t, files)
			got, err := f.get(c.prog)
			if c.want != nil {
				if err == nil || !errors.As(err, c.want) || !strings.Contains(err.Error(), c.text) {
					t.Fatalf("got %T: %v", err, err)
				}
				f.nothingKept()
				return
			}
			if err != nil || got != c.text {
				t.Errorf("got %q, %v", got, err)
			}
		})
	}
}

// fetching wraps a builder that can only download from a test server.
type fetching struct {
	t *testing.T
	b *builder
	s *upstream
}

func newFetching(t *testing.T, files map[string]string) *fetching {
	t.Helper()
	s := newUpstream(t, files)
	b, err := newBuilder(t.Context(), &nodeimage.Recipe{Env: nodeimage.Env{HTTP: s.Client()}.WithDefaults()}, Options{CacheDir: t.TempDir(), Downloads: &download.Client{HTTP: s.Client()}})
	if err != nil {
		t.Fatal(err)
	}
	return &fetching{t: t, b: b, s: s}
}

// get downloads a binary; URLs without a host refer to the test server.
func (f *fetching) get(prog nodeimage.Program) (string, error) {
	f.t.Helper()
	prog.URL = f.s.URL + prog.URL
	if prog.Sums != nil {
		prog.Sums.URL = f.s.URL + prog.Sums.URL
		if strings.HasPrefix(prog.Sums.Signature, "/") {
			prog.Sums.Signature = f.s.URL + prog.Sums.Signature
		}
	}
	return f.read(prog)
}

// read downloads a binary from an absolute URL.
func (f *fetching) read(prog nodeimage.Program) (string, error) {
	dir, err := f.b.fetcher.published(context.Background(), &prog)
	if err != nil {
		return "", err
	}
	data, err := os.ReadFile(filepath.Join(dir, prog.Name))
	return string(data), err
}

// nothingKept checks that no binary was cached.
func (f *fetching) nothingKept() {
	f.t.Helper()
	for _, pattern := range []string{"steps/release-*", "tmp/*"} {
		if left, _ := filepath.Glob(filepath.Join(f.b.cache.Dir, pattern)); len(left) > 0 {
			f.t.Errorf("kept in spite of the error: %v", left)
		}
	}
}

func TestArchiveIsDownloadedOnce(t *testing.T) {
	files := published(t)
	f := newFetching(t, files)
	for _, name := range []string{"ctr", "containerd", "ctr"} {
		if got, err := f.get(release(name, "/c/containerd.tar.gz", "bin/"+name, files["/c/containerd.tar.gz"])); err != nil || got != name {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
	if n := f.s.count("/c/containerd.tar.gz"); n != 1 {
		t.Errorf("downloaded %d times", n)
	}
}

func TestFindSum(t *testing.T) {
	sum, other := sumOf("kubelet"), sumOf("other")
	want := "sha256:" + sum
	for name, c := range map[string]struct {
		text, want string
		signed     bool
	}{
		"named":          {text: other + "  other\n" + sum + "  kubelet\n", want: want},
		"binary":         {text: sum + " *kubelet\n", want: want},
		"in a directory": {text: sum + "  ./bin/kubelet\n", want: want},
		"bare":           {text: sum, want: want},
		"sha512":         {text: sum + other + "  kubelet\n", want: "sha512:" + sum + other},
		"bare, signed":   {text: sum + "\n", signed: true},
		"empty":          {},
		"of another":     {text: other + "  other\n"},
		"not a sum":      {text: sum[1:] + "  kubelet\n"},
		"a login page":   {text: "<html>"},
		"longer name":    {text: sum + "  kubelet.exe\n"},
		"name too much":  {text: sum + "  kubelet kubelet\n"},
	} {
		got, err := findSum(c.text, "kubelet", c.signed)
		if got.String() != c.want || (err == nil) != (c.want != "") {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}
