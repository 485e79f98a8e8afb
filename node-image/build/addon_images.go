package build

import (
	"bytes"
	"context"
	"fmt"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/kluster-project/kluster/internal/base/encode"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// OnDemandImages returns the references of the add-on images that are not preloaded into node
// images, keyed by short name ("metrics-server").
func OnDemandImages() (map[string]string, error) {
	c, err := nodeimage.LoadCatalog()
	if err != nil {
		return nil, err
	}
	x := nodeimage.Resolver{C: c, K: c.Kubernetes[0]}
	refs := map[string]string{}
	for _, img := range c.Images {
		if img.OnDemand {
			ref := x.Expand(img.Ref, "", x.K.Version)
			refs[nodeimage.ShortName(ref)] = ref
		}
	}
	return refs, nil
}

// modifiedTag is appended to an image's tag if the image's binary differs from upstream's.
const modifiedTag = "-kluster"

// OnDemand builds add-on images, using the cache if possible. refs are full references from
// OnDemandImages. An image that differs from upstream's gets the modifiedTag suffix. It returns the
// same errors as Resolve and Build.
func OnDemand(ctx context.Context, refs []string, opts Options) (*Archive, error) {
	c, err := nodeimage.LoadCatalog()
	if err != nil {
		return nil, err
	}
	a, err := withFallback(nodeimage.Spec{}, opts, func(spec nodeimage.Spec, opts Options) (*Archive, error) {
		if cached, err := cachedOnDemand(ctx, spec, refs, opts); err != nil || cached != nil {
			return cached, err
		}
		s, err := onDemandSet(ctx, spec, opts, refs...)
		if err != nil {
			return nil, err
		}
		return s.build(ctx, opts)
	})
	if err != nil {
		return nil, err
	}
	for _, img := range a.Images() {
		if img.Upstream == "" && c.IsModified(img.Ref) {
			if err := a.Rename(img.Ref + modifiedTag); err != nil {
				return nil, err
			}
		}
	}
	return a, nil
}

// onDemandSet resolves the named add-on images.
func onDemandSet(ctx context.Context, spec nodeimage.Spec, opts Options, refs ...string) (imageSet, error) {
	x, err := nodeimage.Begin(ctx, spec, opts.env)
	if err != nil {
		return imageSet{}, err
	}
	return pick(x, refs, "add-on images", func(img nodeimage.ContainerImage) bool { return img.OnDemand })
}

// cachedOnDemand returns add-on images from their cache directories, one per image. It returns nil
// if any is missing.
func cachedOnDemand(ctx context.Context, spec nodeimage.Spec, refs []string, opts Options) (*Archive, error) {
	var all []*Archive
	for _, ref := range refs {
		s, err := onDemandSet(ctx, spec, opts, ref)
		if err != nil {
			return nil, err
		}
		a, err := s.kept(ctx, s.refs, opts)
		if a == nil || err != nil {
			return nil, err
		}
		all = append(all, a)
	}
	return mergeArchives(all)
}

func mergeArchives(all []*Archive) (*Archive, error) {
	out := &Archive{}
	index := v1.IndexManifest{SchemaVersion: 2, MediaType: types.OCIImageIndex}
	for _, a := range all {
		one, err := v1.ParseIndexManifest(bytes.NewReader(a.layout.index))
		if err != nil {
			return nil, fmt.Errorf("reading the index of cached images: %w", err)
		}
		index.Manifests = append(index.Manifests, one.Manifests...)
		out.arch, out.cache, out.records = a.arch, a.cache, append(out.records, a.records...)
		out.layout.add(a.layout.blobs...)
	}
	out.layout.index = encode.JSON(index)
	return out, nil
}

// KeepAddons caches the container images and module files that add-ons need. refs are full
// references from OnDemandImages. It returns the same errors as Resolve and Build.
func KeepAddons(ctx context.Context, refs []string, files []ModuleFile, opts Options) ([]Kept, error) {
	var out []Kept
	for _, ref := range refs {
		kept, err := withFallback(nodeimage.Spec{}, opts, func(spec nodeimage.Spec, opts Options) (Kept, error) {
			s, err := onDemandSet(ctx, spec, opts, ref)
			if err != nil {
				return Kept{}, err
			}
			return s.keep(ctx, opts)
		})
		if err != nil {
			return nil, err
		}
		out = append(out, kept)
	}
	dirs, err := moduleFileDirs(ctx, files, opts)
	for _, dir := range dirs {
		out = append(out, keptIn(dir))
	}
	return out, err
}
