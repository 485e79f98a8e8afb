package build

import (
	"archive/tar"
	"context"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/v1/partial"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/tarstream"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// Whiteout markers. In an image layer, the entry ".wh.NAME" deletes the file NAME, and the entry
// ".wh..wh..opq" empties its directory.
const (
	whiteoutPrefix = ".wh."
	opaqueWhiteout = ".wh..wh..opq"
)

// applyDeletions removes whiteouts, and the files that they hide, from an image's layers. The image
// will be unpacked inside a node image. There, the host's overlayfs would consume the whiteouts,
// and pods would see the deleted files again.
func (b *builder) applyDeletions(ctx context.Context, img clusterImage) (clusterImage, error) {
	layers := slices.Clone(img.layers)
	var above []string // the whiteouts of higher layers
	for i, layer := range slices.Backward(img.layers) {
		var names []string
		err := tarstream.EachInFile(layer.path, func(h *tar.Header, _ io.Reader) error {
			names = append(names, path.Join("/", h.Name))
			return nil
		})
		if err != nil {
			return img, err
		}
		own := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !isWhiteout(name) })
		deletes := slices.ContainsFunc(own, func(name string) bool { return path.Base(name) != opaqueWhiteout })
		if deletes || slices.ContainsFunc(names, func(name string) bool { return isDeleted(name, above) }) {
			if layers[i], err = b.withoutDeleted(ctx, layer, above); err != nil {
				return img, err
			}
		}
		above = append(above, own...)
	}
	if slices.Equal(layers, img.layers) {
		return img, nil
	}
	config, err := img.image.ConfigFile()
	if err != nil {
		return img, err
	}
	config.RootFS = rootFS(layers)
	raw := encode.JSON(config)
	if img.image, err = partial.CompressedToImage(pulledImage{raw, layers}); err != nil {
		return img, err
	}
	img.layers, img.record.ID, img.record.Size = layers, nodeimage.DigestOf(raw), 0
	return img, img.fillRecord()
}

func isWhiteout(name string) bool { return strings.HasPrefix(path.Base(name), whiteoutPrefix) }

// isDeleted reports whether any of the whiteouts hides the named file. All paths are absolute.
func isDeleted(name string, whiteouts []string) bool {
	return slices.ContainsFunc(whiteouts, func(whiteout string) bool {
		dir, base := path.Split(whiteout)
		if base == opaqueWhiteout {
			return strings.HasPrefix(name, dir)
		}
		return strings.HasPrefix(name+"/", dir+strings.TrimPrefix(base, whiteoutPrefix)+"/")
	})
}

// withoutDeleted copies a layer, omitting the layer's own whiteouts and any files that the
// whiteouts of higher layers hide.
func (b *builder) withoutDeleted(ctx context.Context, layer *fileLayer, above []string) (*fileLayer, error) {
	return b.layer(ctx, "layer-deletions", append([]string{layer.meta.DiffID.String()}, above...), func(w *layerWriter) {
		w.fail(tarstream.EachInFile(layer.path, func(h *tar.Header, r io.Reader) error {
			switch name := path.Join("/", h.Name); {
			case name == "/" || isWhiteout(name) || isDeleted(name, above):
			case h.Typeflag == tar.TypeLink && isDeleted(path.Join("/", h.Linkname), above):
				w.member(name, layer.path, h.Linkname)
			default:
				w.entry(h, name[1:], r)
			}
			return w.err
		}))
	})
}
