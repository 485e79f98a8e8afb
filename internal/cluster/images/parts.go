package images

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/provider"
)

// Parts are folders of a node image, each made up by one layer, to be read. The engine need
// not hold the image. They must be closed.
type Parts struct {
	Manifest nodespec.Manifest // the whole image's
	Layers   []Layer

	m *Manager
	f *found
}

// Layer is what makes up a folder of a node image.
type Layer struct {
	Folder string
	DiffID string // "sha256:..."
	Size   int64  // about as many bytes as it takes, 0 if that is not known
}

// OpenParts finds an image for spec as FindImage does, but leaves it where it is.
func (m *Manager) OpenParts(ctx context.Context, spec Options, folders []string, step status.Step) (*Parts, error) {
	r, err := m.newRequest(ctx, spec, step)
	if err != nil {
		return nil, err
	}
	var opened *Parts
	_, err = r.find(ctx, imageWays, func(ctx context.Context, f *found, _ status.Step) error {
		p := &Parts{m: m, f: f}
		if err := p.look(ctx, folders); err != nil {
			p.Close()
			return fmt.Errorf("image %q: %w", f.ref, err)
		}
		opened = p
		return nil
	})
	if err != nil && opened != nil { // interrupted since
		opened.Close()
	}
	return opened, err
}

// Close ends the use of what the parts are read from.
func (p *Parts) Close() { p.f.close() }

// look finds the layers of the folders.
func (p *Parts) look(ctx context.Context, folders []string) error {
	img, sizes, err := p.describe(ctx)
	if err != nil {
		return err
	}
	if p.Manifest, err = ManifestOf(img); err != nil {
		return err
	}
	own, err := LayersOf(img)
	if err != nil {
		return err
	}
	for _, folder := range folders {
		id, ok := own[folder]
		if !ok {
			return fmt.Errorf("it has no layer for %s alone", folder)
		}
		p.Layers = append(p.Layers, Layer{folder, id, sizes[id]})
	}
	return nil
}

// describe gives the image's labels, and the sizes of its layers as far as they are known.
func (p *Parts) describe(ctx context.Context) (img provider.Image, sizes map[string]int64, err error) {
	sizes = map[string]int64{}
	if p.f.content == nil {
		if img, err = p.m.ImageStore().Image(ctx, p.f.ref); err != nil {
			return img, nil, err
		}
		files, err := p.m.ImageStore().OpenImage(ctx, p.f.ref, nil)
		if errors.Is(err, errors.ErrUnsupported) {
			return img, sizes, nil
		}
		if err != nil {
			return img, nil, err
		}
		for _, l := range files.Content().Layers {
			sizes[l.DiffID] = l.Size
		}
		return img, sizes, nil
	}
	config, err := p.f.content.ConfigFile()
	if err != nil {
		return img, nil, err
	}
	img.Labels = config.Config.Labels
	for _, id := range config.RootFS.DiffIDs {
		l, err := p.f.content.LayerByDiffID(id)
		if err != nil {
			return img, nil, err
		}
		if sizes[id.String()], err = l.Size(); err != nil {
			return img, nil, err
		}
	}
	return img, sizes, nil
}

// Read gives put the layers whose diff IDs are wanted, as plain tar streams.
func (p *Parts) Read(ctx context.Context, wanted map[string]bool, put func(ctx context.Context, l Layer, r io.Reader) error) error {
	if p.f.content == nil {
		_, err := p.m.ImageStore().ReadImage(ctx, p.f.ref, wanted, func(l provider.ImageLayer, r io.Reader) error {
			plain, err := l.Compression.Unpack(r)
			if err != nil {
				return fmt.Errorf("layer %s: %w", l.DiffID, err)
			}
			defer plain.Close()
			i := slices.IndexFunc(p.Layers, func(own Layer) bool { return own.DiffID == l.DiffID })
			return put(ctx, p.Layers[i], plain)
		})
		return err
	}
	for _, l := range p.Layers {
		if !wanted[l.DiffID] {
			continue
		}
		if err := p.readLayer(ctx, l, put); err != nil {
			return fmt.Errorf("reading image %q: layer %s: %w", p.f.ref, l.DiffID, err)
		}
	}
	return nil
}

func (p *Parts) readLayer(ctx context.Context, l Layer, put func(ctx context.Context, l Layer, r io.Reader) error) error {
	hash, err := v1.NewHash(l.DiffID)
	if err != nil {
		return err
	}
	content, err := p.f.content.LayerByDiffID(hash)
	if err != nil {
		return err
	}
	r, err := content.Uncompressed()
	if err != nil {
		return err
	}
	defer r.Close()
	return put(ctx, l, r)
}
