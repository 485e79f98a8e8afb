package build

import (
	"bytes"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/spec/imagestream"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

func TestOnDemandImagesAreInNoNodeImage(t *testing.T) {
	refs, err := OnDemandImages()
	if err != nil {
		t.Fatal(err)
	}
	if refs["metrics-server"] != "registry.k8s.io/metrics-server/metrics-server:v0.9.0" {
		t.Errorf("images: %v", refs)
	}
	m := newMachine(t)
	spec := m.spec()
	spec.Conformance = true
	r := m.resolve(spec)
	for _, img := range r.Images {
		if refs[nodeimage.ShortName(img.Ref)] != "" {
			t.Errorf("%s is in a node image", img.Ref)
		}
	}
	if r.Graph("metrics-server") != nil {
		t.Error("a node image needs the module graph of an add-on")
	}
}

func TestBuildOnDemand(t *testing.T) {
	m := newMachine(t)
	const ref = metricsServer
	opts := Options{CacheDir: t.TempDir(), Sandbox: &fakeSandbox{}, env: m.env}
	archive, err := OnDemand(t.Context(), []string{ref}, opts)
	if err != nil {
		t.Fatal(err)
	}
	if m.calls("go", "build") != 1 || m.calls("mmdebstrap", "") > 1 {
		t.Error("more was made than the image")
	}
	src, err := archive.Source(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	images := src.Images()
	if len(images) != 1 || !slices.Equal(images[0].Names, []string{ref}) {
		t.Fatalf("images: %v", images)
	}
	wanted := map[v1.Hash]bool{}
	for _, l := range images[0].Layers {
		wanted[l.Digest] = true
	}
	var read []v1.Hash
	err = src.Read(t.Context(), wanted, func(l imagestream.Layer, r io.Reader) error {
		read = append(read, l.Digest)
		text, err := io.ReadAll(r)
		if int64(len(text)) != l.Size {
			t.Errorf("layer of %d bytes has %d", l.Size, len(text))
		}
		return err
	})
	if err != nil || len(read) != len(wanted) {
		t.Errorf("layers read: %v, err = %v", read, err)
	}
	if err := src.Read(t.Context(), nil, func(imagestream.Layer, io.Reader) error { return errors.New("read") }); err != nil {
		t.Errorf("what nobody wants: %v", err)
	}
	// Reading a layer that is corrupt in the cache must fail.
	for _, b := range archive.layout.blobs {
		if b.path == "" {
			continue
		}
		text, err := os.ReadFile(b.path)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(b.path, bytes.ToUpper(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	err = src.Read(t.Context(), wanted, func(_ imagestream.Layer, r io.Reader) error { _, err := io.Copy(io.Discard, r); return err })
	if err == nil {
		t.Error("a damaged layer was read as if it were not")
	}
	_, err = OnDemand(t.Context(), []string{"registry.k8s.io/pause:3.10.2"}, opts)
	var bad *nodeimage.SpecError
	if !errors.As(err, &bad) {
		t.Errorf("an image of nodes: err = %v", err)
	}
}

// TestSourceOfManyImages checks that a layer shared by several images is read only once, and that
// the source's images match the archive's.
func TestSourceOfManyImages(t *testing.T) {
	m := newMachine(t)
	all, err := nodeimage.ConformanceImages("v1.36.3")
	if err != nil {
		t.Fatal(err)
	}
	var refs []string
	for _, img := range all {
		refs = append(refs, img.Ref)
	}
	archive, err := MakeArchive(t.Context(), m.spec(), refs, m.options(t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	src, err := archive.Source(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	wanted, layers := map[v1.Hash]bool{}, 0
	for _, img := range src.Images() {
		names = append(names, img.Names...)
		for _, l := range img.Layers {
			wanted[l.Digest], layers = true, layers+1
		}
	}
	slices.Sort(names)
	slices.Sort(refs)
	if diff := cmp.Diff(refs, names); diff != "" {
		t.Error(diff)
	}
	read := 0
	err = src.Read(t.Context(), wanted, func(_ imagestream.Layer, r io.Reader) error {
		read++
		_, err := io.Copy(io.Discard, r)
		return err
	})
	if err != nil || read != len(wanted) || read == layers {
		t.Errorf("%d reads of %d layers, of which %d differ; err = %v", read, layers, len(wanted), err)
	}
}

func TestModuleFiles(t *testing.T) {
	m := newMachine(t)
	m.write("module/crds/b.yaml", "b")
	m.write("module/crds/a.yaml", "a")
	m.write("module/crds/a.txt", "not asked for")
	opts := Options{CacheDir: t.TempDir(), env: m.env}
	read := func(path string) ([][][]byte, error) {
		return ModuleFiles(t.Context(), []ModuleFile{{Graph: "metrics-server", Path: path}, {Graph: "metrics-server", Path: "crds/b.yaml"}}, opts)
	}
	for range 2 {
		got, err := read("crds/*.yaml")
		if err != nil {
			t.Fatal(err)
		}
		want := [][][]byte{{[]byte("a"), []byte("b")}, {[]byte("b")}}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
	}
	if n := m.calls("go", "mod"); n > 2 {
		t.Errorf("the module was fetched %d times for two steps", n)
	}
	if _, err := read("crds/c.yaml"); err == nil || !strings.Contains(err.Error(), "has no file crds/c.yaml") {
		t.Errorf("err = %v", err)
	}
	if _, err := ModuleFiles(t.Context(), []ModuleFile{{Graph: "none", Path: "a"}}, opts); err == nil {
		t.Error("a graph that there is not")
	}
}

// TestKeptAddons checks that a host without Go can get add-on images and files from cache outputs
// that were built on another host.
func TestKeptAddons(t *testing.T) {
	m := newMachine(t)
	m.write("module/crds/a.yaml", "a")
	const ref = metricsServer
	files := []ModuleFile{{Graph: "metrics-server", Path: "crds/*.yaml"}}
	kept, err := KeepAddons(t.Context(), []string{ref}, files, m.options(t.TempDir()))
	if err != nil {
		t.Fatal(err)
	}
	there := t.TempDir()
	for _, k := range kept {
		if err := cache.Put(t.Context(), there, k.Name, func(dir string) error { return os.CopyFS(dir, os.DirFS(k.Dir)) }); err != nil {
			t.Fatal(err)
		}
	}
	opts := Options{CacheDir: there, env: nodeimage.Env{Go: m.path("no-go")}}
	archive, err := OnDemand(t.Context(), []string{ref}, opts)
	if err != nil {
		t.Fatal(err)
	}
	src, err := archive.Source(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if images := src.Images(); len(images) != 1 || images[0].Names[0] != ref || len(images[0].Layers) == 0 {
		t.Errorf("images: %v", images)
	}
	got, err := ModuleFiles(t.Context(), files, opts)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([][][]byte{{[]byte("a")}}, got); diff != "" {
		t.Error(diff)
	}
	// The bundle has a file with the same name, but that file belongs to another module.
	err = cache.Put(t.Context(), there, "file-a.yaml-0123456789abcdef0123", func(dir string) error { return os.WriteFile(dir+"/a.yaml", []byte("b"), 0o600) })
	if err != nil {
		t.Fatal(err)
	}
	_, err = ModuleFiles(t.Context(), []ModuleFile{{Graph: "metrics-server", Path: "crds/a.yaml"}}, opts)
	if _, missing := errors.AsType[*ToolchainError](err); !missing {
		t.Errorf("a file that nobody brought: err = %v", err)
	}
}
