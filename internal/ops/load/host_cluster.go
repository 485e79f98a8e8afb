package load

import (
	"bytes"
	"context"
	"io"
	"maps"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/bundlefmt"
	"github.com/kluster-project/kluster/provider"
)

// layerRepository is the registry repository that layers are uploaded to when nodes run as pods. No
// manifest references the layers, so the registry eventually garbage-collects them.
const layerRepository = "kluster/layers"

// sendByRegistry loads images into nodes that run as pods of another cluster. It uploads each layer
// to a registry once, instead of streaming it through that cluster's API server for every node. It
// returns the nodes that still need the images.
func (l *loader) sendByRegistry(ctx context.Context) []*target {
	outdated := slices.DeleteFunc(slices.Clone(l.targets), func(t *target) bool { return t.upToDate })
	repository, err := nodeimages.OpenHostRepository(ctx, l.env, layerRepository)
	if len(outdated) == 0 || repository == nil && err == nil {
		return outdated
	}
	var pull imagestream.Pull
	if err == nil {
		pull, err = l.upload(ctx, repository, outdated)
	}
	if err == nil {
		outdated, err = l.pullAll(ctx, pull, outdated)
	}
	if err != nil && ctx.Err() == nil {
		l.reporter.Note("cannot load through the host cluster's registry: %v; sending the images to each node instead", err)
	}
	return outdated
}

func (l *loader) upload(ctx context.Context, to *nodeimages.HostRepository, targets []*target) (imagestream.Pull, error) {
	p := progress{step: l.reporter.Step("Pushing to the host cluster's registry", 0)}
	p.total, _ = imagestream.Bytes(l.src.Images(), missing(targets))
	err := l.src.Read(ctx, missing(targets), func(layer imagestream.Layer, r io.Reader) error {
		return to.Put(v1.Descriptor{Digest: layer.Digest, Size: layer.Size, MediaType: layer.Media}, bundlefmt.WithProgress(r, p.add))
	})
	if p.step.End(err); err != nil {
		return imagestream.Pull{}, err
	}
	return to.ForPods()
}

// pullAll makes each target pull the images. It returns the failed targets and the first error.
func (l *loader) pullAll(ctx context.Context, pull imagestream.Pull, targets []*target) ([]*target, error) {
	var all errgroup.Group
	for _, t := range targets {
		pull.Images, pull.Layers = l.src.Images(), slices.Collect(maps.Keys(t.missing))
		cmd := provider.Command{Args: append([]string{nodespec.NodeBinary, "pull"}, t.command()...), Stdin: bytes.NewReader(encode.JSON(pull))}
		all.Go(func() error {
			t.err = t.node.Exec(ctx, cmd)
			return t.err
		})
	}
	err := all.Wait()
	return slices.DeleteFunc(targets, func(t *target) bool { return t.err == nil }), err
}
