package build

import (
	"bytes"
	"context"
	"debug/elf"
	"debug/macho"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/random"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// readerOf returns a value for Options.ReadImage that serves one image with compressed layers.
func readerOf(img v1.Image) func(context.Context, nodeimage.UserImage, func(string, io.Reader) error) ([]byte, error) {
	return func(_ context.Context, _ nodeimage.UserImage, put func(string, io.Reader) error) ([]byte, error) {
		layers, err := img.Layers()
		if err != nil {
			return nil, err
		}
		for _, l := range layers {
			id, idErr := l.DiffID()
			content, err := l.Compressed()
			if err := errors.Join(idErr, err); err != nil {
				return nil, err
			}
			if err := put(id.String(), content); err != nil {
				return nil, err
			}
		}
		return img.RawConfigFile()
	}
}

func TestAUserImageIsPreloadedForEveryRuntime(t *testing.T) {
	const ref = "docker.io/library/app:1"
	app, err := random.Image(64, 2)
	if err != nil {
		t.Fatal(err)
	}
	id, err := app.ConfigName()
	if err != nil {
		t.Fatal(err)
	}
	m := newMachine(t)
	spec := m.spec()
	spec.Runtimes = []string{"containerd", "cri-dockerd"}
	spec.Preload = []nodeimage.UserImage{{Ref: ref, Local: "app:1", Digest: id.String()}}
	img, manifest, err := Build(t.Context(), m.resolve(spec), Options{CacheDir: t.TempDir(), Sandbox: &fakeSandbox{}, ReadImage: readerOf(app)})
	if err != nil {
		t.Fatal(err)
	}
	if got := manifest.UserImages; len(got) != 1 || got[0].Ref != ref || got[0].ID != id.String() {
		t.Errorf("got the user images %+v, want %s with ID %s", got, ref, id)
	}
	if slices.ContainsFunc(manifest.Images, func(r nodespec.ImageRecord) bool { return r.Ref == ref }) {
		t.Errorf("%s is listed as a stock image, want it only among the user's", ref)
	}
	holders := files(t, img)
	maps.DeleteFunc(holders, func(_, content string) bool { return !strings.Contains(content, ref) })
	if len(holders) != len(spec.Runtimes) {
		t.Errorf("got the image in %q, want it in the stores of %q", slices.Sorted(maps.Keys(holders)), spec.Runtimes)
	}
}

func TestUserImagesIdentifyTheNodeImage(t *testing.T) {
	m := newMachine(t)
	refOf := func(images ...nodeimage.UserImage) string {
		spec := m.spec()
		spec.Preload = images
		return m.resolve(spec).Ref()
	}
	app, db := nodeimage.UserImage{Ref: "app:1", Digest: "a"}, nodeimage.UserImage{Ref: "db:1", Digest: "b"}
	if got, want := refOf(db, app), refOf(app, db); got != want {
		t.Errorf("another order: got %s, want %s", got, want)
	}
	if got := refOf(nodeimage.UserImage{Ref: app.Ref, Digest: "rebuilt"}); got == refOf(app) {
		t.Errorf("a new build of a tag: got %s again, want another image", got)
	}
}

func TestBadUserInput(t *testing.T) {
	m := newMachine(t)
	kubelet := func(name string, header any) nodeimage.Spec {
		var b bytes.Buffer
		if err := binary.Write(&b, binary.LittleEndian, header); err != nil {
			t.Fatal(err)
		}
		return nodeimage.Spec{Arch: "amd64", Overrides: map[string]string{"kubelet": m.write(name, b.String()+"\x00\x00\x00\x00")}}
	}
	arm := elf.Header64{Ident: [16]byte{0x7f, 'E', 'L', 'F', 2, 1, 1}, Version: 1, Machine: uint16(elf.EM_AARCH64)}
	stock := m.resolve(nodeimage.Spec{}).Images[0].Ref
	for name, test := range map[string]struct {
		spec nodeimage.Spec
		says string
	}{
		"a stock tag":   {nodeimage.Spec{Preload: []nodeimage.UserImage{{Ref: stock}}}, "already has " + stock},
		"one tag twice": {nodeimage.Spec{Preload: []nodeimage.UserImage{{Ref: "a:1", Digest: "x"}, {Ref: "a:1"}}}, "two different images"},
		"macOS":         {kubelet("mac", macho.FileHeader{Magic: macho.Magic64}), "kubelet is a macOS binary"},
		"arm64":         {kubelet("arm", arm), "kubelet is built for aarch64, but the node image is for amd64"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := nodeimage.Resolve(t.Context(), test.spec, m.env)
			wantError[*nodeimage.SpecError](t, err, test.says)
		})
	}
}

func TestTheManifestHasTheVersionOfAUsersBinary(t *testing.T) {
	m := newMachine(t)
	spec := m.spec()
	spec.Overrides = map[string]string{"runc": m.write("runc", "mine")}
	sandbox := &fakeSandbox{answers: map[string]string{"version": "runc version 1.1.5\nspec: 1.0.2-dev\n"}}
	_, manifest, err := Build(t.Context(), m.resolve(spec), Options{CacheDir: t.TempDir(), Sandbox: sandbox})
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(manifest.Components, func(c nodespec.ComponentRecord) bool { return c.Name == "runc" })
	if got := manifest.Components[i].Version; got != "v1.1.5" {
		t.Errorf("got %s, want v1.1.5", got)
	}
}

func TestVersionIn(t *testing.T) {
	for name, test := range map[string]struct{ output, want string }{
		"kubelet":       {"Kubernetes v1.37.0-alpha.1.5+0123456789abcd-dirty\n", "v1.37.0-alpha.1.5+0123456789abcd-dirty"},
		"kubeadm":       {"v1.36.3\n", "v1.36.3"},
		"containerd":    {"containerd github.com/containerd/containerd/v2 v2.1.5 fcd43222\n", "v2.1.5"},
		"shim":          {"containerd-shim-runc-v2:\n  Version:  v2.1.5\n  Go version: go1.24.9\n", "v2.1.5"},
		"Docker":        {"Docker version 27.5.1, build 4c9b3b0\n", "v27.5.1"},
		"CoreDNS":       {"CoreDNS-1.12.1\nlinux/amd64, go1.24.1\n", "v1.12.1"},
		"only Go's":     {"tool built with go1.24.1\n", unknownVersion},
		"only a spec's": {"runc version unknown\nspec: 1.0.2-dev\n", unknownVersion},
		"a failure":     {"", unknownVersion},
	} {
		t.Run(name, func(t *testing.T) {
			if got := versionIn(test.output); got != test.want {
				t.Errorf("got %s, want %s", got, test.want)
			}
		})
	}
}
