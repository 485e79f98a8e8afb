package clusterimages

import (
	"context"
	"io"
	"maps"
	"sync"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/kluster-project/kluster/internal/ops/load/runtimestore"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

// packer turns unpacked images into a source for a load. Nothing is stored on the way: it packs each
// layer once for its digest and size, which a stream needs first, and then again for each node. It
// always reads a layer from the same node, so that all copies have the same ID.
type packer struct {
	mu     sync.Mutex
	images map[string]opened   // by image ID
	layers map[string]measured // by chain ID
}

type opened struct {
	*runtimestore.Image
	err error
}

type measured struct {
	imagestream.Layer
	unpacked runtimestore.Layer
}

func newPacker() *packer {
	return &packer{images: map[string]opened{}, layers: map[string]measured{}}
}

// open finds an image's content once, so that it is still known after its runtime has stopped.
func (p *packer) open(ctx context.Context, b build) opened {
	p.mu.Lock()
	defer p.mu.Unlock()
	image, isKnown := p.images[b.id]
	if !isKnown {
		image.Image, image.err = b.Open(ctx)
		p.images[b.id] = image
	}
	return image
}

func (p *packer) measure(ctx context.Context, unpacked runtimestore.Layer) (measured, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if l, isKnown := p.layers[unpacked.Chain]; isKnown {
		return l, nil
	}
	l := measured{unpacked: unpacked}
	err := l.read(ctx, func(r io.Reader) (err error) {
		l.Digest, l.Size, err = v1.SHA256(r)
		return err
	})
	if err != nil {
		return l, err
	}
	l.DiffID, l.Media = l.Digest, types.DockerUncompressedLayer
	p.layers[unpacked.Chain] = l
	return l, nil
}

func (l measured) read(ctx context.Context, consume func(io.Reader) error) error {
	return snapshotfmt.Pipe(func(w io.Writer) error { return l.unpacked.Pack(ctx, w) }, consume)
}

func (p *packer) addTo(ctx context.Context, to *source, image Image) error {
	content := p.open(ctx, image.build)
	if content.err != nil {
		return content.err
	}
	packed := &imagestream.Image{Names: image.Names}
	var diffIDs []v1.Hash
	for _, unpacked := range content.Layers {
		l, err := p.measure(ctx, unpacked)
		if err != nil {
			return err
		}
		to.layers = append(to.layers, l)
		packed.Layers = append(packed.Layers, l.Layer)
		diffIDs = append(diffIDs, l.DiffID)
	}
	to.images = append(to.images, packed)
	return packed.Complete(content.Config(diffIDs), nil)
}

// source is an imagestream.Source for images in nodes.
type source struct {
	images []*imagestream.Image
	layers []measured
}

func (s *source) Images() []*imagestream.Image { return s.images }

func (s *source) Read(ctx context.Context, wanted map[v1.Hash]bool, put func(imagestream.Layer, io.Reader) error) error {
	left := maps.Clone(wanted)
	for _, l := range s.layers {
		if !left[l.Digest] {
			continue
		}
		delete(left, l.Digest)
		if err := l.read(ctx, func(r io.Reader) error { return put(l.Layer, imagestream.Verify(r, l.Layer)) }); err != nil {
			return err
		}
	}
	return nil
}
