package snapshot

import (
	"context"
	"io"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/ops/clusterimages"
	"github.com/kluster-project/kluster/internal/ops/load/runtimestore"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

// saveImage adds an image to the snapshot. The "known" map caches the layers already saved.
func (s *saver) saveImage(ctx context.Context, img clusterimages.Image, known map[string]snapshotfmt.Layer) (snapshotfmt.Image, error) {
	saved := snapshotfmt.Image{Tags: img.Tags(), Digests: img.Digests()}
	content, err := img.Open(ctx)
	if err != nil {
		return saved, err
	}
	var diffIDs []v1.Hash
	for _, l := range content.Layers {
		if _, ok := known[l.Chain]; !ok {
			if known[l.Chain], err = s.saveLayer(ctx, l); err != nil {
				return saved, err
			}
		}
		saved.Layers = append(saved.Layers, known[l.Chain])
		diffIDs = append(diffIDs, known[l.Chain].DiffID)
	}
	saved.Config, err = s.draft.AddBytes(content.Config(diffIDs))
	return saved, err
}

func (s *saver) saveLayer(ctx context.Context, l runtimestore.Layer) (snapshotfmt.Layer, error) {
	sum := digest.Canonical.Digester()
	blob, err := s.draft.Add(func(w io.Writer) error { return l.Pack(ctx, io.MultiWriter(w, sum.Hash())) })
	diffID := v1.Hash{Algorithm: "sha256", Hex: sum.Digest().Encoded()}
	return snapshotfmt.Layer{Blob: blob, Chain: l.Chain, DiffID: diffID}, err
}
