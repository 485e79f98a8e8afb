package build

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// pull downloads an upstream image and decompresses its layers, because a build uses only
// uncompressed layers. The configuration is kept byte for byte, so the image ID does not change.
func (d *fetcher) pull(ctx context.Context, spec nodeimage.ContainerImage) (clusterImage, error) {
	out := clusterImage{spec: spec}
	remote, err := d.describe(ctx, spec)
	if err != nil {
		return out, err
	}
	config, err := v1.ParseConfigFile(bytes.NewReader(remote.Config))
	if err != nil {
		return out, fmt.Errorf("reading the configuration of %s: %w", spec.Upstream, err)
	}
	if len(config.RootFS.DiffIDs) != len(remote.Layers) {
		return out, fmt.Errorf("image %s has %d layers, but its configuration lists %d", spec.Upstream, len(remote.Layers), len(config.RootFS.DiffIDs))
	}
	out.spec.User, out.spec.Entrypoint, out.spec.Cmd = config.Config.User, config.Config.Entrypoint, config.Config.Cmd
	out.layers = make([]*fileLayer, len(remote.Layers))
	g, ctx := errgroup.WithContext(ctx)
	for i, layer := range remote.Layers {
		g.Go(func() (err error) {
			out.layers[i], err = d.pullLayer(ctx, spec.Upstream, layer, config.RootFS.DiffIDs[i])
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return out, err
	}
	if out.image, err = partial.CompressedToImage(pulledImage{remote.Config, out.layers}); err != nil {
		return out, err
	}
	out.record = nodespec.ImageRecord{Upstream: remote.Digest.String(), ID: nodeimage.DigestOf(remote.Config)}
	return out, out.fillRecord()
}

// describe returns the cached manifest and configuration of an upstream image.
func (d *fetcher) describe(ctx context.Context, spec nodeimage.ContainerImage) (img download.Image, err error) {
	const file = "image.json"
	output := cache.OutputName("pull-"+nodeimage.ShortName(spec.Upstream), []string{spec.Upstream, spec.Digest, d.r.Arch})
	dir, err := d.cache.Get(ctx, output, func(dir string) error {
		img, err := d.opts.Downloads.Image(ctx, spec.Upstream, digest.Digest(spec.Digest), d.r.Arch)
		if err != nil {
			return err
		}
		return writeJSON(filepath.Join(dir, file), img)
	})
	if err == nil {
		err = readJSON(filepath.Join(dir, file), &img)
	}
	return img, err
}

// pullLayer downloads and decompresses a layer. It is cached by diff ID, so that images share their
// common layers.
func (d *fetcher) pullLayer(ctx context.Context, ref string, layer v1.Descriptor, diffID v1.Hash) (*fileLayer, error) {
	output := cache.OutputName("blob", diffID)
	dir, err := d.cache.Get(ctx, output, func(dir string) error {
		packed := d.resumable(output)
		err := d.transfers.run(layer.Size, func(progress download.Progress) error {
			return d.opts.Downloads.Blob(ctx, ref, layer, packed, progress)
		})
		if err != nil {
			return err
		}
		defer os.Remove(packed)
		got, err := unpackLayer(packed, dir)
		if err != nil {
			return fmt.Errorf("unpacking layer %s of %s: %w", layer.Digest, ref, err)
		}
		if got != diffID {
			return &download.ChecksumError{What: ref, Err: fmt.Errorf("a layer unpacks to %s instead of %s", got, diffID)}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return openLayer(dir)
}

// Blobs downloads the given blobs of image ref into the cache in parallel, and returns their paths.
// The caller must hold the cache lock (see cache.UseCache).
func Blobs(ctx context.Context, ref string, blobs []v1.Descriptor, opts Options) ([]string, error) {
	b, err := newBuilder(ctx, &nodeimage.Recipe{}, opts)
	if err != nil {
		return nil, err
	}
	end := b.fetcher.transfers.hold()
	files, err := xslices.Collect(ctx, blobs, func(ctx context.Context, blob v1.Descriptor) (string, error) {
		return b.fetcher.downloadOnce(ctx, cache.OutputName("download-blob", blob.Digest), blob.Size, func(to string, progress download.Progress) error {
			return b.opts.Downloads.Blob(ctx, ref, blob, to, progress)
		})
	})
	end(err)
	return files, err
}

// unpackLayer decompresses a layer into dir and returns its diff ID.
func unpackLayer(packed, dir string) (diffID v1.Hash, err error) {
	err = readDecompressed(os.Open, packed, func(r io.Reader) (err error) {
		diffID, err = storeLayerFile(dir, copyOf(r))
		return err
	})
	return diffID, err
}

// copyOf returns a function that writes the content of r.
func copyOf(r io.Reader) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := io.Copy(w, r)
		return err
	}
}

// pulledImage is an image with upstream's configuration and uncompressed layers.
type pulledImage struct {
	config []byte
	layers []*fileLayer
}

func (p pulledImage) MediaType() (types.MediaType, error) { return types.OCIManifestSchema1, nil }
func (p pulledImage) RawConfigFile() ([]byte, error)      { return p.config, nil }

func (p pulledImage) RawManifest() (_ []byte, err error) {
	m := v1.Manifest{SchemaVersion: 2, MediaType: types.OCIManifestSchema1, Config: v1.Descriptor{MediaType: types.OCIConfigJSON}}
	m.Config.Digest, m.Config.Size, err = v1.SHA256(bytes.NewReader(p.config))
	for _, l := range p.layers {
		m.Layers = append(m.Layers, v1.Descriptor{MediaType: types.OCIUncompressedLayer, Digest: l.meta.DiffID, Size: l.meta.Size})
	}
	return encode.JSON(m), err
}

func (p pulledImage) LayerByDigest(h v1.Hash) (partial.CompressedLayer, error) {
	if i := slices.IndexFunc(p.layers, func(l *fileLayer) bool { return l.meta.DiffID == h }); i >= 0 {
		return p.layers[i], nil
	}
	return nil, fmt.Errorf("layer %s not found", h)
}
