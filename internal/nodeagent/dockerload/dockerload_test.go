package dockerload

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/kluster-project/kluster/internal/spec/imagestream"
)

// layerSize is larger than a pipe's capacity.
const layerSize = 3 << 19

func layers(t *testing.T, n int) (all []v1.Layer) {
	t.Helper()
	for range n {
		l, err := random.Layer(layerSize, types.DockerUncompressedLayer)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, l)
	}
	return all
}

// image returns an imagestream.Image with the given layers.
func image(t *testing.T, name string, layers ...v1.Layer) *imagestream.Image {
	t.Helper()
	img, err := mutate.AppendLayers(mutate.MediaType(emptyImage(t), types.DockerManifestSchema2), layers...)
	if err != nil {
		t.Fatal(err)
	}
	config, err := img.RawConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	id, err := img.ConfigName()
	if err != nil {
		t.Fatal(err)
	}
	made := &imagestream.Image{Names: []string{"docker.io/library/" + name}, ID: id, Config: config}
	for _, l := range layers {
		made.Layers = append(made.Layers, described(t, l))
	}
	return made
}

func emptyImage(t *testing.T) v1.Image {
	t.Helper()
	img, err := random.Image(1, 0)
	if err != nil {
		t.Fatal(err)
	}
	return img
}

// described returns the description of l as an uncompressed layer.
func described(t *testing.T, l v1.Layer) imagestream.Layer {
	t.Helper()
	diffID, err := l.DiffID()
	if err != nil {
		t.Fatal(err)
	}
	text := content(t, l)
	return imagestream.Layer{DiffID: diffID, Digest: diffID, Size: int64(len(text)), Media: types.DockerUncompressedLayer}
}

func content(t *testing.T, l v1.Layer) []byte {
	t.Helper()
	r, err := l.Uncompressed()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	text, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// stream returns a stream that describes the images but contains only the given layers.
func stream(t *testing.T, images []*imagestream.Image, sent ...v1.Layer) []byte {
	t.Helper()
	var text bytes.Buffer
	s := imagestream.NewStream(&text, images)
	for _, l := range sent {
		w, err := s.Layer(described(t, l))
		if err == nil {
			_, err = w.Write(content(t, l))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Close(images); err != nil {
		t.Fatal(err)
	}
	return text.Bytes()
}

// into loads a stream into the fake engine through a pipe.
func into(t *testing.T, e *fakeEngine, text []byte) error {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		_, _ = w.Write(text)
		w.Close()
	}()
	err = e.Load(t.Context(), r)
	_, _ = io.Copy(io.Discard, r)
	r.Close()
	return err
}

func TestLoad(t *testing.T) {
	all := layers(t, 4)
	a, b := image(t, "a:1", all[0], all[1], all[2]), image(t, "b:1", all[0], all[3])
	both := []*imagestream.Image{a, b}
	for name, sent := range map[string][]v1.Layer{
		"in order":                    all,
		"the last first":              {all[3], all[2], all[1], all[0]},
		"the layer of the other next": {all[0], all[3], all[1], all[2]},
	} {
		t.Run(name, func(t *testing.T) {
			e := newEngine(t)
			if err := into(t, e, stream(t, both, sent...)); err != nil {
				t.Fatal(err)
			}
			names, n := e.has()
			if want := []string{"docker.io/library/a:1", "docker.io/library/b:1"}; !slices.Equal(names, want) || n != 4 || len(e.opened) != 4 {
				t.Errorf("it has %v and %d layers, and opened %v", names, n, e.opened)
			}
		})
	}
}

// The stream may omit the layers that Docker already has. If it includes them, they are ignored.
func TestLoadMore(t *testing.T) {
	e, all := newEngine(t), layers(t, 3)
	if err := into(t, e, stream(t, []*imagestream.Image{image(t, "a:1", all[:2]...)}, all[:2]...)); err != nil {
		t.Fatal(err)
	}
	next := []*imagestream.Image{image(t, "a:2", all...)}
	if err := into(t, e, stream(t, next, all[2])); err != nil {
		t.Fatal(err)
	}
	renamed := image(t, "b:1", all...)
	if err := into(t, e, stream(t, []*imagestream.Image{renamed})); err != nil {
		t.Fatal("without layers:", err)
	}
	if err := into(t, e, stream(t, []*imagestream.Image{image(t, "c:1", all...)}, all...)); err != nil {
		t.Fatal("with all of them:", err)
	}
	if names, n := e.has(); len(names) != 4 || n != 3 || len(e.opened) != 3 {
		t.Errorf("it has %v and %d layers, and opened %d", names, n, len(e.opened))
	}
}

// A layer that occurs several times in the images is sent only once.
func TestLoadOneLayerTwice(t *testing.T) {
	e, all := newEngine(t), layers(t, 2)
	twice := []*imagestream.Image{image(t, "a:1", all[0], all[1], all[0]), image(t, "b:1", all[1], all[0])}
	if err := into(t, e, stream(t, twice, all...)); err != nil {
		t.Fatal(err)
	}
	if names, n := e.has(); len(names) != 2 || n != 5 {
		t.Errorf("it has %v and %d layers", names, n)
	}
}

// A concurrent load may supply a layer that this load has already started on.
func TestLoadBesideAnother(t *testing.T) {
	e, all := newEngine(t), layers(t, 3)
	images := []*imagestream.Image{image(t, "a:1", all...)}
	text := stream(t, images, all...)
	var begun atomic.Bool
	e.before = func(string) {
		if begun.CompareAndSwap(false, true) {
			if err := into(t, e, text); err != nil {
				t.Error(err)
			}
		}
	}
	if err := into(t, e, text); err != nil {
		t.Fatal(err)
	}
	if names, n := e.has(); len(names) != 1 || n != 3 {
		t.Errorf("it has %v and %d layers", names, n)
	}
}

func TestNothingIsLeft(t *testing.T) {
	all := layers(t, 3)
	images := []*imagestream.Image{image(t, "a:1", all[:2]...), image(t, "b:1", all[2])}
	whole := stream(t, images, all...)
	damaged := slices.Clone(whole)
	damaged[len(damaged)/2] ^= 1
	for name, tc := range map[string]struct {
		text []byte
		full bool
		want string
	}{
		"a stream that ends in a layer":  {text: whole[:len(whole)/2], want: "unexpected EOF"},
		"one that ends between files":    {text: whole[:len(stream(t, images, all[0]))-len(stream(t, images))], want: "unexpected end of input"},
		"one that ends before the names": {text: whole[:len(whole)-2048], want: "unexpected end of input"},
		"one with a damaged layer":       {text: damaged, want: "invalid diffID"},
		"one that lacks a layer":         {text: stream(t, images, all[0], all[2]), want: "missing from both Docker and the stream"},
		"an engine without room":         {text: whole, full: true, want: "no space left on device"},
		"no tar file":                    {text: bytes.Repeat([]byte("x"), 2048), want: "reading the stream"},
		"an empty one":                   {text: make([]byte, 1024), want: "unexpected end of input"},
	} {
		t.Run(name, func(t *testing.T) {
			e := newEngine(t)
			e.full = tc.full
			err := into(t, e, tc.text)
			if err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("it says %v", err)
			}
			if names, n := e.has(); len(names) > 0 || n > 0 {
				t.Errorf("it has %v and %d layers", names, n)
			}
		})
	}
}

// The next load opens the pipes of a killed process, so that Docker does not block forever. It
// leaves the pipes of a live process alone.
func TestSweep(t *testing.T) {
	e, all := newEngine(t), layers(t, 1)
	s, err := e.begin(t.Context(), []imagestream.Planned{{File: "a", DiffID: described(t, all[0]).DiffID}})
	if err != nil {
		t.Fatal(err)
	}
	for !s.found() {
		time.Sleep(poll)
	}
	old := time.Now().Add(-2 * orphanAge)
	if err := os.Chtimes(filepath.Join(s.dir, s.mark), old, old); err != nil {
		t.Fatal(err)
	}
	e.sweep()
	select {
	case err := <-s.result:
		t.Fatalf("a living load ends: %v", err)
	default:
	}
	s.lock.Close()
	for deadline := time.Now().Add(abortTimeout); ; {
		// Backdate the marker file again, because the engine may have written to it after creating
		// it. The file is deleted when the load ends.
		_ = os.Chtimes(filepath.Join(s.dir, s.mark), old, old)
		e.sweep()
		select {
		case err := <-s.result:
			if err == nil {
				t.Error("a load of nothing is good")
			}
			return
		case <-time.After(poll):
		}
		if time.Now().After(deadline) {
			t.Fatal("the engine still waits")
		}
	}
}
