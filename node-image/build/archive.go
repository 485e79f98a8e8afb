package build

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/imageload"
	"github.com/kluster-project/kluster/internal/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// Archive is some container images, built, that can be written as an OCI archive.
// Its layers are files of the cache: see UseCache.
type Archive struct {
	records []nodespec.ImageRecord
	layout  ociLayout
	arch    string
	cache   *cache.Store
}

// MakeArchive makes conformance images of spec's version, from the cache where it
// can: those named by refs, which are ConformanceImages' names. It returns the errors
// of Resolve and Build.
func MakeArchive(ctx context.Context, spec nodeimage.Spec, refs []string, opts Options) (*Archive, error) {
	return withFallback(spec, opts, func(spec nodeimage.Spec, opts Options) (*Archive, error) { return makeArchive(ctx, spec, refs, opts) })
}

func makeArchive(ctx context.Context, spec nodeimage.Spec, refs []string, opts Options) (*Archive, error) {
	all, err := conformanceSet(ctx, spec, nil, opts)
	if err != nil {
		return nil, err
	}
	kept, err := all.kept(ctx, refs, opts)
	if err != nil || kept != nil {
		return kept, err
	}
	s, err := conformanceSet(ctx, spec, refs, opts)
	if err != nil {
		return nil, err
	}
	return s.build(ctx, opts)
}

// Preloaded returns the container images that a node image of spec has. It returns the errors
// of Resolve and Build.
func Preloaded(ctx context.Context, spec nodeimage.Spec, opts Options) (*Archive, error) {
	return PreloadedAs(ctx, spec, nil, opts)
}

// PreloadedAs is Preloaded for an existing node image, whose manifest lists refs. They differ
// from the table's for a version that is not in it.
func PreloadedAs(ctx context.Context, spec nodeimage.Spec, refs []string, opts Options) (*Archive, error) {
	return withFallback(spec, opts, func(spec nodeimage.Spec, opts Options) (*Archive, error) {
		x, err := nodeimage.Begin(ctx, spec, opts.env)
		if err != nil {
			return nil, err
		}
		x.PickPreloaded()
		r, err := x.ContainersOnly()
		if err != nil {
			return nil, err
		}
		if x.K.Like != "" {
			r = r.WithImages(refs)
		}
		return wholeSet(r).build(ctx, opts)
	})
}

// wholeSet is all images of a recipe.
func wholeSet(r *nodeimage.Recipe) imageSet {
	s := imageSet{recipe: r}
	for _, img := range r.Images {
		s.refs = append(s.refs, img.Ref)
	}
	return s
}

// build makes the images of a set.
func (s imageSet) build(ctx context.Context, opts Options) (*Archive, error) {
	b, err := newBuilder(ctx, s.recipe, opts)
	if err != nil {
		return nil, err
	}
	p, err := b.parts(ctx)
	if err != nil {
		return nil, err
	}
	images, err := b.clusterImages(ctx, p)
	if err != nil {
		return nil, err
	}
	images = slices.DeleteFunc(images, func(img clusterImage) bool { return !slices.Contains(s.refs, img.spec.Ref) })
	a := &Archive{arch: b.r.Arch, cache: b.cache}
	for _, img := range images {
		a.records = append(a.records, img.record)
	}
	a.layout, err = layoutOf(images)
	return a, err
}

// Images lists what the archive holds.
func (a *Archive) Images() []nodespec.ImageRecord { return a.records }

// Rename gives the name ref to the image with the same short name, if the archive has one.
func (a *Archive) Rename(ref string) error {
	index, err := v1.ParseIndexManifest(bytes.NewReader(a.layout.index))
	if err != nil {
		return fmt.Errorf("reading the index of the images: %w", err)
	}
	name := nodeimage.ShortName(ref)
	for _, m := range index.Manifests {
		if nodeimage.ShortName(m.Annotations[imageName]) == name {
			m.Annotations[imageName] = ref
		}
	}
	for i, r := range a.records {
		if nodeimage.ShortName(r.Ref) == name {
			a.records[i].Ref = ref
		}
	}
	a.layout.index, a.layout.docker = encode.JSON(index), nil
	return nil
}

// Digest is that of the archive's index: equal digests, equal images.
func (a *Archive) Digest() string { return nodeimage.DigestOf(a.layout.index) }

// Source gives the archive's images to a load, which sends nodes only the layers that
// they lack. It reads a folder of links to the cache's files.
func (a *Archive) Source(ctx context.Context) (imageload.Source, error) {
	dir, err := a.cache.Get(ctx, cache.OutputName("layout", a.Digest()), a.layout.save)
	if err != nil {
		return nil, err
	}
	return imageload.Layout(ctx, dir, "", v1.Platform{OS: "linux", Architecture: a.arch})
}

// WriteTo writes the archive: an OCI layout as a tar stream.
func (a *Archive) WriteTo(to io.Writer) (int64, error) {
	counted := &nodeimage.Counter{}
	plain := ociLayout{index: a.layout.index, blobs: a.layout.blobs}
	if err := tarOf(plain.write)(io.MultiWriter(to, counted)); err != nil {
		return counted.N, fmt.Errorf("writing an archive of images: %w", err)
	}
	return counted.N, nil
}
