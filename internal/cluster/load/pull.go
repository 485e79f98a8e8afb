package load

import (
	"bytes"
	"context"
	"io"
	"maps"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/bundle"
	"github.com/kluster-project/kluster/internal/cluster/images"
	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/imageload"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// layerRepository holds loaded layers in the registry of a host cluster. No manifest names them,
// so the registry's garbage collection takes them.
const layerRepository = "kluster/layers"

// sendByRegistry uploads each layer once, and has the nodes pull. Otherwise it passes the host
// cluster's API server once for each node. The result are the nodes that still lack the images.
func (l *loader) sendByRegistry(ctx context.Context) []*target {
	lacking := slices.DeleteFunc(slices.Clone(l.targets), func(t *target) bool { return t.has })
	repository, err := images.New(l.m.Manager).OpenHostRepository(ctx, layerRepository)
	if len(lacking) == 0 || repository == nil && err == nil {
		return lacking
	}
	var pull imageload.Pull
	if err == nil {
		pull, err = l.upload(ctx, repository, lacking)
	}
	if err == nil {
		lacking, err = l.pullAll(ctx, pull, lacking)
	}
	if err != nil && ctx.Err() == nil {
		l.reporter.Note("loading by the host cluster's registry: %v; sending the images to each node instead", err)
	}
	return lacking
}

func (l *loader) upload(ctx context.Context, to *images.HostRepository, targets []*target) (imageload.Pull, error) {
	p := progress{step: l.reporter.Step("pushing to the host cluster's registry", 0)}
	p.total, _ = imageload.Bytes(l.src.Images(), missing(targets))
	err := l.src.Read(ctx, missing(targets), func(layer imageload.Layer, r io.Reader) error {
		return to.Put(v1.Descriptor{Digest: layer.Digest, Size: layer.Size, MediaType: layer.Media}, bundle.Telling(r, p.add))
	})
	if p.step.End(err); err != nil {
		return imageload.Pull{}, err
	}
	return to.ForPods()
}

// pullAll gives the nodes that failed, and why the first did.
func (l *loader) pullAll(ctx context.Context, pull imageload.Pull, targets []*target) ([]*target, error) {
	var all errgroup.Group
	for _, t := range targets {
		pull.Images, pull.Layers = l.src.Images(), slices.Collect(maps.Keys(t.missing))
		cmd := provider.Command{Args: append([]string{nodespec.NodeBinary, "pull"}, t.command()...), Stdin: bytes.NewReader(encode.JSON(pull))}
		all.Go(func() error {
			t.err = l.m.Provider.Exec(ctx, t.node.ID, cmd)
			return t.err
		})
	}
	err := all.Wait()
	return slices.DeleteFunc(targets, func(t *target) bool { return t.err == nil }), err
}
