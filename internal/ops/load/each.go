package load

import (
	"cmp"
	"context"

	"github.com/kluster-project/kluster/internal/base/splice"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
)

// sendEach reads the layer files separately for each node, so that no node waits for another. It
// leaves digest checks to the nodes. Read errors are returned; import errors go in target.err.
func (l *loader) sendEach(ctx context.Context, targets []*target) error {
	readErrs := xslices.ParallelMap(targets, func(t *target) (readErr error) {
		t.err, readErr = l.sendOne(ctx, t)
		return readErr
	})
	return cmp.Or(readErrs...)
}

// sendOne sends a node its missing layers. It returns import errors and read errors separately.
func (l *loader) sendOne(ctx context.Context, t *target) (failed, read error) {
	images := l.src.Images()
	total, _ := imagestream.Bytes(images, t.missing)
	p := progress{step: t.step, total: total}
	stream := splice.NewReader(ctx, imagestream.Pieces(ctx, images, t.missing, l.files), p.add)
	failed = l.run(ctx, t, stream)
	_ = stream.Close() // returns once reading has stopped
	return failed, stream.Err()
}
