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

// findCorruptLayers checks whether a corrupt layer caused an unexplained import failure, because
// runtimes do not always say so. It verifies each layer's digest at most once per load. Any error
// that it returns also includes the nodes' import errors.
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

// hasClearResult reports whether the check for corrupt layers can skip this node. That check is
// needed only if the import command failed and its error has no hint about the cause.
func (t *target) hasClearResult() bool {
	var failed *provider.ExecError
	return !errors.As(t.err, &failed) || len(failure.Hints(t.err)) > 0
}
