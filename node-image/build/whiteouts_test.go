package build

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

// imageOfLayers returns an image with the given layers. An entry "NAME" creates a file whose
// content is its name, and an entry "NAME=TARGET" creates a hard link.
func imageOfLayers(t *testing.T, layers ...[]string) clusterImage {
	t.Helper()
	var img clusterImage
	for _, names := range layers {
		dir := t.TempDir()
		err := writeLayer(dir, func(w *layerWriter) {
			for _, entry := range names {
				if name, target, link := strings.Cut(entry, "="); link {
					w.hardLink(name, target)
				} else {
					w.text(name, 0o644, name)
				}
			}
		})
		layer, openErr := openLayer(dir)
		if err != nil || openErr != nil {
			t.Fatal(err, openErr)
		}
		img.layers = append(img.layers, layer)
	}
	var err error
	if img.image, err = plainImage(img.layers...); err != nil {
		t.Fatal(err)
	}
	return img
}

func TestPreloadedImagesDeleteNothing(t *testing.T) {
	b, err := newBuilder(t.Context(), &nodeimage.Recipe{}, Options{CacheDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	img := imageOfLayers(t,
		[]string{"shared"},
		[]string{"gone", "gone-not", "link=gone", "tree/leaf", "emptied/old", "again"},
		[]string{".wh.gone", ".wh.tree", "emptied/.wh..wh..opq", "emptied/new", ".wh.again"},
		[]string{"again"})
	got, err := b.applyDeletions(t.Context(), img)
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"shared": "shared", "gone-not": "gone-not", "link": "gone", "emptied/": "", "emptied/new": "emptied/new", "again": "again"}
	if diff := cmp.Diff(want, files(t, got.image)); diff != "" {
		t.Error(diff)
	}
	if id, err := got.image.ConfigName(); err != nil || got.record.ID != id.String() || diffIDs(t, got.image)[0] != diffIDs(t, img.image)[0] {
		t.Errorf("ID %s, recorded %s, layers %q: %v", id, got.record.ID, diffIDs(t, got.image), err)
	}

	// Docker marks new directories as opaque, even though lower layers have nothing to hide there.
	img = imageOfLayers(t, []string{"a"}, []string{"new/.wh..wh..opq", "new/b"})
	if got, err := b.applyDeletions(t.Context(), img); err != nil || !cmp.Equal(diffIDs(t, got.image), diffIDs(t, img.image)) {
		t.Errorf("an image that deletes nothing was changed: %v", err)
	}
}
