package load

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/load/imagestream"
	"github.com/kluster-project/kluster/provider"
)

// findCorruptLayers verifies the digests of the layers sent to nodes that failed for no clear
// reason. A runtime's error does not always say that a layer was corrupt. Each layer is verified at
// most once per load. If the source cannot be read, the result joins the read error with the nodes'
// errors.
func (l *loader) findCorruptLayers(ctx context.Context, targets []*target) error {
	suspect := missing(slices.DeleteFunc(slices.Clone(targets), (*target).hasClearResult))
	maps.DeleteFunc(suspect, func(h v1.Hash, _ bool) bool { return l.checked[h] })
	if len(suspect) == 0 {
		return nil
	}
	maps.Copy(l.checked, suspect)
	err := l.src.Read(ctx, suspect, func(_ imagestream.Layer, r io.Reader) error {
		_, err := io.Copy(io.Discard, r)
		return err
	})
	if err == nil {
		return nil
	}
	return errors.Join(fmt.Errorf("reading the images: %w", err), l.failures())
}

// hasClearResult reports whether the node needs no further diagnosis. That is the case if the load
// succeeded, if the error did not come from the import command, or if the error has a hint.
func (t *target) hasClearResult() bool {
	var failed *provider.ExecError
	return !errors.As(t.err, &failed) || len(failure.Hints(t.err)) > 0
}
