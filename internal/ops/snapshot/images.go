package snapshot

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/ops/clusterimages"
	"github.com/kluster-project/kluster/internal/ops/load"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

// saveImages saves one copy of each container image that was not preloaded in the node image.
func (s *saver) saveImages(ctx context.Context, step status.Step) error {
	all, err := clusterimages.Added(ctx, apiservers.MachinesIn(s.running), step)
	if err != nil {
		return err
	}
	loaded, err := load.Loaded(ctx, apiservers.MachinesIn(s.running))
	if err != nil {
		return err
	}
	s.content.Loaded = sets.List(loaded)

	known := s.storedLayers()
	for i, img := range all {
		step.Detail(img.Names[0])
		step.Progress(int64(i), int64(len(all)))
		saved, err := s.saveImage(ctx, img, known)
		if err != nil {
			return fmt.Errorf("saving %s: %w", img.Names[0], err)
		}
		s.content.Images = append(s.content.Images, saved)
	}
	return nil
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
