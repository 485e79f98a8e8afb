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
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/provider"
)

// findCorruptLayers verifies layer digests after an import has failed, because runtimes do not
// always report corruption clearly. Each layer is verified at most once. If one is corrupt, the
// returned error also includes the nodes' import errors.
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

// hasClearResult returns false if the node's import command failed for an unknown reason, which
// could be a corrupt layer.
func (t *target) hasClearResult() bool {
	var failed *provider.ExecError
	return !errors.As(t.err, &failed) || len(failure.Hints(t.err)) > 0
}
