package nodeimages

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/moby/go-archive/compression"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Parts reads selected directories from a node image, without loading it into the container engine.
// Each directory must be stored in its own image layer. The caller must call Close.
type Parts struct {
	Manifest nodespec.Manifest // describes at least the directories
	Layers   []Layer

	env *cluster.Env
	f   *found
}

// Layer is the image layer that provides one directory of a node image.
type Layer struct {
	Dir    string
	DiffID string // "sha256:..."
	Size   int64  // approximate size in bytes; 0 if unknown
}

// OpenParts opens the given directories of a node image. It locates the image as Find does, but
// does not load it into the container engine. spec.OnlyFolders applies only if it has to build the image.
func OpenParts(ctx context.Context, env *cluster.Env, spec Options, dirs []string, step status.Step) (*Parts, error) {
	r, err := newRequest(ctx, env, spec, step)
	if err != nil {
		return nil, err
	}
	var opened *Parts
	_, err = r.find(ctx, allSources, func(ctx context.Context, f *found, _ status.Step) error {
		p := &Parts{env: env, f: f}
		if err := p.Add(ctx, dirs...); err != nil {
			p.Close()
			return fmt.Errorf("image %q: %w", f.ref, err)
		}
		opened = p
		return nil
	})
	if err != nil && opened != nil { // canceled after the image was opened
		opened.Close()
	}
	return opened, err
}

// Close releases the lock on kluster's cache, if p holds it.
func (p *Parts) Close() { p.f.close() }

// Only returns a view of some of the directories. It is valid until p is closed.
func (p *Parts) Only(dirs ...string) *Parts {
	view := *p
	view.Layers = slices.DeleteFunc(slices.Clone(p.Layers), func(l Layer) bool { return !slices.Contains(dirs, l.Dir) })
	return &view
}

// Add looks up the layers of more directories.
func (p *Parts) Add(ctx context.Context, dirs ...string) error {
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
	for _, dir := range dirs {
		id, ok := own[dir]
		if !ok {
			return fmt.Errorf("directory %s is not stored in its own image layer", dir)
		}
		p.Layers = append(p.Layers, Layer{dir, id, sizes[id]})
	}
	return nil
}

// describe returns the image's labels and, where known, its layer sizes.
func (p *Parts) describe(ctx context.Context) (img provider.Image, sizes map[string]int64, err error) {
	sizes = map[string]int64{}
	if p.f.content == nil {
		if img, err = p.env.ImageStore().Image(ctx, p.f.ref); err != nil {
			return img, nil, err
		}
		files, err := p.env.ImageStore().OpenImage(ctx, p.f.ref, nil)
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

// Read calls put with the uncompressed tar stream of each layer whose diff ID is in the wanted set.
func (p *Parts) Read(ctx context.Context, wanted map[string]bool, put func(ctx context.Context, l Layer, r io.Reader) error) error {
	if p.f.content == nil {
		_, err := p.env.ImageStore().ReadImage(ctx, p.f.ref, wanted, func(l provider.ImageLayer, r io.Reader) error {
			plain, err := compression.DecompressStream(r)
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
