package build

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/moby/go-archive/compression"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// userImages returns the user's images. They are pinned, because nodes may be unable to pull them.
func (b *builder) userImages(ctx context.Context) ([]clusterImage, error) {
	var images []clusterImage
	for _, user := range b.r.UserImages {
		done := b.opts.Reporter.Start("reading image "+user.Ref, 0)
		img, err := b.userImage(ctx, user)
		done(err)
		if err != nil {
			return nil, fmt.Errorf("preloading %s: %w", user.Ref, err)
		}
		images = append(images, img)
	}
	return images, nil
}

func (b *builder) userImage(ctx context.Context, user nodeimage.UserImage) (clusterImage, error) {
	out := clusterImage{spec: nodeimage.ContainerImage{Ref: user.Ref, Pinned: true}}
	if user.Remote != "" {
		out.spec.Upstream, out.spec.Digest = user.Remote, user.Digest
		return b.fetcher.pull(ctx, out.spec)
	}
	if b.opts.ReadImage == nil {
		return out, errors.New("no container engine is configured")
	}
	layers := map[string]*fileLayer{}
	raw, err := b.opts.ReadImage(ctx, user, func(diffID string, r io.Reader) (err error) {
		layers[diffID], err = b.cacheLayer(ctx, diffID, r)
		return err
	})
	if err != nil {
		return out, err
	}
	config, err := v1.ParseConfigFile(bytes.NewReader(raw))
	if err != nil {
		return out, fmt.Errorf("reading its configuration: %w", err)
	}
	for _, id := range config.RootFS.DiffIDs {
		if layers[id.String()] == nil {
			return out, fmt.Errorf("layer %s is missing", id)
		}
		out.layers = append(out.layers, layers[id.String()])
	}
	if out.image, err = partial.CompressedToImage(pulledImage{raw, out.layers}); err != nil {
		return out, err
	}
	out.record.ID = nodeimage.DigestOf(raw)
	return out, out.fillRecord()
}

// cacheLayer stores a layer, which may be compressed, where pullLayer would store it.
func (b *builder) cacheLayer(ctx context.Context, diffID string, r io.Reader) (*fileLayer, error) {
	dir, err := b.cache.Get(ctx, cache.OutputName("blob", diffID), func(dir string) error {
		plain, err := compression.DecompressStream(r)
		if err != nil {
			return err
		}
		defer plain.Close()
		got, err := storeLayerFile(dir, copyOf(plain))
		if err == nil && got.String() != diffID {
			return &download.ChecksumError{What: "layer " + diffID, Err: fmt.Errorf("it unpacks to %s", got)}
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return openLayer(dir)
}

// separateUserImages moves the user's images from m.Images to m.UserImages.
func (b *builder) separateUserImages(m *nodespec.Manifest) {
	all := m.Images
	m.Images = nil
	for _, record := range all {
		if slices.ContainsFunc(b.r.UserImages, func(user nodeimage.UserImage) bool { return user.Ref == record.Ref }) {
			m.UserImages = append(m.UserImages, record)
		} else {
			m.Images = append(m.Images, record)
		}
	}
}
