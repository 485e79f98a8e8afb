package runtimestore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Stock describes the images that a node has from node images, and not from its user.
type Stock struct {
	// original lists the images of the node's own node image. installed adds those of upgrades.
	original, installed []nodespec.ImageRecord
	// ids lists the IDs of the runtime's preloaded images.
	ids string
}

// Stock reads the stock images. The runtime must be installed, but need not be running.
func (s Store) Stock(ctx context.Context) (Stock, error) {
	original, err := nodeimages.ManifestOf(provider.Image{Labels: s.Node.Labels})
	if err != nil {
		return Stock{}, err
	}
	installed, err := s.Node.InstalledManifest(ctx)
	if err != nil && !errors.Is(err, provider.ErrNotFound) {
		return Stock{}, err
	}
	ids, err := s.read(ctx, `[ ! -d "$image_store" ] || preloaded`)
	if err != nil {
		return Stock{}, fmt.Errorf("listing the preloaded images on %s: %w", s.Node.Name, err)
	}
	return Stock{original: original.Images, installed: installed.Images, ids: ids}, nil
}

// Preloads reports whether the runtime has an image from its first start. It compares the ID, because
// the user may have reused a preloaded tag.
func (s Stock) Preloads(tag, id string) bool {
	isNamed := hasRef(s.original, tag) || hasRef(s.installed, tag)
	return isNamed && strings.Contains(s.ids, digest.Digest(id).Encoded())
}

// Includes is like Preloads, but is also true for an image that an upgrade loaded.
func (s Stock) Includes(tag, id string) bool {
	if hasRef(s.original, tag) && s.ids != "" {
		return s.Preloads(tag, id)
	}
	return hasRef(s.installed, tag)
}

func hasRef(images []nodespec.ImageRecord, ref string) bool {
	return slices.ContainsFunc(images, func(r nodespec.ImageRecord) bool { return r.Ref == ref })
}

// Without returns the images without the tags that match, and omits those that are left without a name.
func Without(images []imagestream.Listed, match func(tag, id string) bool) []imagestream.Listed {
	var left []imagestream.Listed
	for _, image := range images {
		tags := xslices.Filter(image.Tags, func(tag string) bool { return !match(tag, image.ID) })
		if len(tags) < len(image.Tags) {
			image.Digests = nil
		}
		image.Tags = tags
		if len(image.Names()) > 0 {
			left = append(left, image)
		}
	}
	return left
}

// Added returns the images that were loaded or pulled.
func (s Store) Added(ctx context.Context) ([]imagestream.Listed, error) {
	held, err := s.List(ctx)
	if err != nil {
		return nil, err
	}
	stock, err := s.Stock(ctx)
	if err != nil {
		return nil, err
	}
	return Without(held.Images, stock.Includes), nil
}
