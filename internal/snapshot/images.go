package snapshot

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/kube/cri"
	"github.com/kluster-project/kluster/internal/load/imagestream"
	"github.com/kluster-project/kluster/internal/load/runtimestore"
	"github.com/kluster-project/kluster/internal/snapshot/snapshotfmt"
)

// imageOnNode is a container image together with a node that has it.
type imageOnNode struct {
	imagestream.Listed
	store runtimestore.Store
}

// saveImages saves one copy of each container image that was not preloaded in the node image.
func (s *saver) saveImages(ctx context.Context, step status.Step) error {
	found := make([][]imageOnNode, len(s.running))
	group, groupCtx := errgroup.WithContext(ctx)
	for i, n := range s.running {
		group.Go(func() (err error) { found[i], err = s.addedImages(groupCtx, n); return err })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	all, known := distinct(slices.Concat(found...), step), s.storedLayers()
	for i, img := range all {
		name := img.Names()[0]
		step.Detail(name)
		step.Progress(int64(i), int64(len(all)))
		saved, err := s.saveImage(ctx, img, known)
		if err != nil {
			return fmt.Errorf("saving %s from %s: %w", name, img.store.Node.Name, err)
		}
		s.content.Images = append(s.content.Images, saved)
	}
	return nil
}

// addedImages lists a node's container images, omitting the tags that came with the node image.
func (s *saver) addedImages(ctx context.Context, n apiservers.Member) ([]imageOnNode, error) {
	runtime, err := cri.Get(n.NodeConf.Runtime)
	if err != nil {
		return nil, err
	}
	store := runtimestore.Store{Provider: s.Provider, Node: n.Node, Runtime: runtime}
	added, err := store.Added(ctx)
	return xslices.Map(added, func(img imagestream.Listed) imageOnNode { return imageOnNode{img, store} }), err
}

// distinct merges images with the same ID and sorts the result. If nodes use the same name for
// different images, only the first image keeps the name.
func distinct(all []imageOnNode, step status.Step) []imageOnNode {
	owners, byID := map[string]imageOnNode{}, map[string]imageOnNode{}
	for _, img := range all {
		taken := func(name string) bool {
			first, ok := owners[name]
			if !ok {
				owners[name] = img
			} else if first.ID != img.ID {
				step.Note("image %s differs between nodes: saving the one from %s and skipping the one from %s", name, first.store.Node.Name, img.store.Node.Name)
			}
			return ok
		}
		img.Tags = append(byID[img.ID].Tags, slices.DeleteFunc(img.Tags, taken)...)
		img.Digests = append(byID[img.ID].Digests, slices.DeleteFunc(img.Digests, taken)...)
		slices.Sort(img.Tags)
		slices.Sort(img.Digests)
		if len(img.Tags)+len(img.Digests) > 0 {
			byID[img.ID] = img
		}
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b imageOnNode) int {
		return cmp.Or(slices.Compare(a.Tags, b.Tags), slices.Compare(a.Digests, b.Digests))
	})
}

// storedLayers returns the image layers of existing snapshots, keyed by chain ID. A layer is
// repacked when it is saved, which changes its ID, so the map has both the old and the new ID.
func (s *saver) storedLayers() map[string]snapshotfmt.Layer {
	known := map[string]snapshotfmt.Layer{}
	if s.store == nil {
		return known
	}
	for _, c := range s.store.snapshots {
		for _, img := range c.Images {
			chain := ""
			for _, l := range img.Layers {
				chain = imagestream.Chain(chain, l.DiffID)
				known[l.Chain], known[chain] = l, l
			}
		}
	}
	return known
}
