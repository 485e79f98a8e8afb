package load

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/splice"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/provider"
)

// engineSource reads images from the container engine.
type engineSource struct {
	p      provider.ImageStore
	refs   []string
	images []*imagestream.Image
}

// newEngineSource looks up the named images in the container engine.
func newEngineSource(ctx context.Context, env *cluster.Env, refs []string, want v1.Platform) (imagestream.Source, error) {
	s := &engineSource{p: env.ImageStore()}
	for _, ref := range refs {
		held, err := env.ImageStore().Image(ctx, ref)
		if errors.Is(err, provider.ErrNotFound) {
			return nil, failure.With(fmt.Errorf("looking up image %q in the container engine: %w", ref, provider.ErrNotFound),
				failure.Hint("build the image first, add --pull to get it from its registry, or give the path of an archive, such as ./app.tar"))
		}
		if err != nil {
			return nil, err
		}
		if err := imagestream.CheckPlatform(ref, v1.Platform{OS: held.OS, Architecture: held.Arch}, want); err != nil {
			return nil, err
		}
		img, err := imagestream.New(ref, held.Config, held.DiffIDs)
		if err != nil {
			return nil, err
		}
		// Podman stores "podman build -t app:1" as localhost/app:1. Pods may use either name.
		if local, err := imagestream.QualifiedName("localhost/" + ref); err == nil && slices.Contains(held.Refs, local) {
			img.Names = append(img.Names, local)
		}
		for _, name := range held.Digests {
			if qualified, err := imagestream.QualifiedName(name); err == nil {
				img.Digests = append(img.Digests, qualified)
			}
		}
		s.refs, s.images = append(s.refs, ref), append(s.images, img)
	}
	return s, nil
}

func (s *engineSource) Images() []*imagestream.Image { return s.images }

// Read implements imagestream.Source. A layer shared by several images is read once.
func (s *engineSource) Read(ctx context.Context, wanted map[v1.Hash]bool, put func(l imagestream.Layer, r io.Reader) error) error {
	left := map[string]bool{}
	for h := range wanted {
		left[h.String()] = true
	}
	for i, ref := range s.refs {
		content, err := s.p.ReadImage(ctx, ref, left, func(l provider.ImageLayer, r io.Reader) error {
			delete(left, l.DiffID)
			layer, err := layerOf(l)
			if err != nil {
				return err
			}
			return put(layer, r)
		})
		if err != nil {
			return err
		}
		if err := s.complete(i, content); err != nil {
			return err
		}
	}
	return nil
}

func (s *engineSource) complete(i int, content provider.ImageContent) error {
	var layers []imagestream.Layer
	for _, l := range content.Layers {
		layer, err := layerOf(l)
		if err != nil {
			return err
		}
		layers = append(layers, layer)
	}
	if err := s.images[i].Complete(content.Config, layers); err != nil {
		return fmt.Errorf("image %q changed while it was being read: %w", s.refs[i], err)
	}
	return nil
}

// Open implements imagestream.Opener.
func (s *engineSource) Open(ctx context.Context, wanted map[v1.Hash]bool) (imagestream.Opened, error) {
	opened := openImages{}
	for i, ref := range s.refs {
		left := map[string]bool{}
		for h := range wanted {
			if opened[h.String()] == nil {
				left[h.String()] = true
			}
		}
		image, err := s.p.OpenImage(ctx, ref, left)
		if err != nil {
			return nil, err
		}
		if err := s.complete(i, image.Content()); err != nil {
			return nil, err
		}
		for _, l := range s.images[i].Layers {
			if left[l.Digest.String()] {
				opened[l.Digest.String()] = image
			}
		}
	}
	return opened, nil
}

// openImages maps each wanted layer digest to an image that contains the layer.
type openImages map[string]provider.ImageFiles

func (o openImages) Layer(ctx context.Context, l imagestream.Layer) splice.Seq {
	return o[l.Digest.String()].Layer(ctx, l.DiffID.String())
}

// Close does nothing, because files are opened only while they are read.
func (o openImages) Close() error { return nil }

var layerMedia = map[provider.Compression]types.MediaType{
	provider.Plain: types.DockerUncompressedLayer,
	provider.Gzip:  types.DockerLayer,
	provider.Zstd:  types.OCILayerZStd,
}

func layerOf(l provider.ImageLayer) (imagestream.Layer, error) {
	as := imagestream.Layer{Size: l.Size, Media: layerMedia[l.Compression]}
	var err error
	if as.DiffID, err = v1.NewHash(l.DiffID); err != nil {
		return as, err
	}
	as.Digest, err = v1.NewHash(l.Digest)
	return as, err
}
