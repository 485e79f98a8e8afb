package upstreamtest

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/klauspost/compress/gzip"

	"github.com/kluster-project/kluster/internal/base/tarstream"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/testutil/testbed"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
)

// addImages serves locally built images from archive under their upstream names.
func (b *filler) addImages(ctx context.Context, wanted []nodeimage.ContainerImage, archive *build.Archive, version stamp) error {
	standIns := map[string]string{} // manifest digests, keyed by upstream image reference
	var first string
	for _, image := range wanted {
		if image.Upstream == "" || b.served[image.Upstream] {
			continue
		}
		i := slices.IndexFunc(archive.Images(), func(r nodespec.ImageRecord) bool { return string(version.apply([]byte(r.Ref))) == image.Ref })
		if i < 0 {
			return fmt.Errorf("image %s not found among the images built from source", image.Ref)
		}
		standIns[image.Upstream] = archive.Images()[i].Digest
		if first == "" {
			first = image.Upstream
		}
	}
	if first == "" {
		return nil
	}
	err := b.publish(ctx, "image-"+nodeimage.ShortName(first), []any{standIns, version}, func(store testbed.Store) error {
		return b.copyImages(store, archive, standIns, version)
	})
	if err != nil {
		return err
	}
	for _, image := range wanted {
		if standIns[image.Upstream] != "" {
			if err := b.pinImage(image); err != nil {
				return err
			}
		}
	}
	return nil
}

// pinImage records that the test bed serves an image. If kluster pins the image by digest, it also
// records the digest of the test bed's copy, for kluster to use instead.
func (b *filler) pinImage(image nodeimage.ContainerImage) (err error) {
	b.served[image.Upstream] = true
	if image.Digest != "" {
		b.pins[image.Upstream], err = b.server.Tagged(image.Upstream)
	}
	return err
}

func (b *filler) copyImages(store testbed.Store, archive *build.Archive, standIns map[string]string, version stamp) error {
	dir, err := b.tempDir()
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := unpack(archive, dir); err != nil {
		return err
	}
	packed := map[v1.Hash]v1.Layer{}
	for ref, manifest := range standIns {
		hash, err := v1.NewHash(manifest)
		if err != nil {
			return err
		}
		plain, err := layout.Path(dir).Image(hash)
		if err != nil {
			return err
		}
		config, err := plain.ConfigFile()
		if err != nil {
			return err
		}
		var layers []v1.Layer
		for _, id := range config.RootFS.DiffIDs {
			if packed[id] == nil {
				if packed[id], err = compress(filepath.Join(dir, "blobs", id.Algorithm, id.Hex), version); err != nil {
					return err
				}
			}
			layers = append(layers, packed[id])
		}
		if err := addImage(store, ref, config, layers...); err != nil {
			return err
		}
	}
	return nil
}

func addImage(store testbed.Store, ref string, config *v1.ConfigFile, layers ...v1.Layer) error {
	config = config.DeepCopy()
	config.RootFS, config.History = v1.RootFS{Type: "layers"}, nil
	image, err := mutate.ConfigFile(empty.Image, config)
	if err != nil {
		return err
	}
	if image, err = mutate.AppendLayers(image, layers...); err != nil {
		return err
	}
	_, err = store.AddImage(ref, image)
	return err
}

// compress turns a tar file into a gzipped layer, as registries serve them.
func compress(file string, version stamp) (v1.Layer, error) {
	data, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	var packed bytes.Buffer
	zw, err := gzip.NewWriterLevel(&packed, gzip.BestSpeed)
	if err != nil {
		return nil, err
	}
	_, err = zw.Write(version.apply(data))
	if err := errors.Join(err, zw.Close(), os.WriteFile(file+".gz", packed.Bytes(), 0o644)); err != nil {
		return nil, err
	}
	return tarball.LayerFromFile(file + ".gz")
}

// unpack writes an archive's OCI layout to dir.
func unpack(archive *build.Archive, dir string) error {
	stream := nodeimages.StreamOf(archive)
	defer stream.Close()
	return tarstream.Each(stream, func(h *tar.Header, r io.Reader) error {
		if h.Typeflag != tar.TypeReg {
			return nil
		}
		data := make([]byte, h.Size)
		if _, err := io.ReadFull(r, data); err != nil {
			return err
		}
		return nodeimage.WriteFiles(dir, map[string][]byte{h.Name: data})
	})
}
