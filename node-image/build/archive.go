package build

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// Archive is a set of container images that can be written as an OCI archive. Its layers are read
// from the cache, so hold the cache lock (cache.UseCache) while using it.
type Archive struct {
	records []nodespec.ImageRecord
	layout  ociLayout
	arch    string
	cache   *cache.Store
}

// MakeArchive builds the conformance images named by refs (see ConformanceImages) for the
// Kubernetes version in spec. It uses the cache and returns the same errors as Resolve and Build.
func MakeArchive(ctx context.Context, spec nodeimage.Spec, refs []string, opts Options) (*Archive, error) {
	return withFallback(spec, opts, func(spec nodeimage.Spec, opts Options) (*Archive, error) {
		all, err := conformanceSet(ctx, spec, nil, opts)
		if err != nil {
			return nil, err
		}
		if cached, err := all.kept(ctx, refs, opts); err != nil || cached != nil {
			return cached, err
		}
		s, err := conformanceSet(ctx, spec, refs, opts)
		if err != nil {
			return nil, err
		}
		return s.build(ctx, opts)
	})
}

// Preloaded returns the container images that are preloaded into spec's node image. It returns the
// same errors as Resolve and Build.
func Preloaded(ctx context.Context, spec nodeimage.Spec, opts Options) (*Archive, error) {
	return PreloadedAs(ctx, spec, nil, opts)
}

// PreloadedAs is like Preloaded, but also takes refs, the images in an existing node image. It uses
// refs only for a Kubernetes version that kluster has no image list for.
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
		return allImages(r).build(ctx, opts)
	})
}

func allImages(r *nodeimage.Recipe) imageSet {
	s := imageSet{recipe: r}
	for _, img := range r.Images {
		s.refs = append(s.refs, img.Ref)
	}
	return s
}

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

// Images returns the images in the archive.
func (a *Archive) Images() []nodespec.ImageRecord { return a.records }

// Rename changes an image's reference to ref. The image is matched by short name, such as "pause".
// If no image matches, Rename does nothing.
func (a *Archive) Rename(ref string) error {
	index, err := v1.ParseIndexManifest(bytes.NewReader(a.layout.index))
	if err != nil {
		return fmt.Errorf("reading the image index: %w", err)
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

// Digest returns the digest of the archive's index. Equal digests mean equal images.
func (a *Archive) Digest() string { return nodeimage.DigestOf(a.layout.index) }

// Source returns the archive as an imagestream.Source, so that each node receives only its missing
// layers. The source reads from a directory of hard links to cached files.
func (a *Archive) Source(ctx context.Context) (imagestream.Source, error) {
	dir, err := a.cache.Get(ctx, cache.OutputName("layout", a.Digest()), a.layout.save)
	if err != nil {
		return nil, err
	}
	return imagestream.Layout(ctx, dir, "", v1.Platform{OS: "linux", Architecture: a.arch})
}

// WriteTo writes the archive as an OCI layout in a tar stream.
func (a *Archive) WriteTo(to io.Writer) (int64, error) {
	counted := &nodeimage.Counter{}
	plain := ociLayout{index: a.layout.index, blobs: a.layout.blobs}
	if err := tarOf(plain.write)(io.MultiWriter(to, counted)); err != nil {
		return counted.N, fmt.Errorf("writing image archive: %w", err)
	}
	return counted.N, nil
}
