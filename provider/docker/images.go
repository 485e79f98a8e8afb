package docker

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/image"

	"github.com/kluster-project/kluster/provider"
)

// Images implements provider.ImageStore.
func (p *Provider) Images(ctx context.Context, sel provider.Selector) ([]provider.Image, error) {
	list, err := p.api.ImageList(ctx, image.ListOptions{Filters: labelFilter(sel)})
	if err != nil {
		return nil, fmt.Errorf("listing images: %w", explain(err))
	}
	images := make([]provider.Image, 0, len(list))
	for _, held := range list {
		images = append(images, provider.Image{
			ID:      held.ID,
			Refs:    realTags(held.RepoTags),
			Labels:  held.Labels,
			Size:    held.Size,
			Created: time.Unix(held.Created, 0),
		})
	}
	return images, nil
}

// Image implements provider.Provider.
func (p *Provider) Image(ctx context.Context, ref string) (provider.Image, error) {
	held, err := p.api.ImageInspect(ctx, ref)
	if err != nil {
		return provider.Image{}, fmt.Errorf("looking up image %q: %w", ref, explain(err))
	}
	img := provider.Image{
		ID: held.ID, Refs: realTags(held.RepoTags), Size: held.Size,
		DiffIDs: held.RootFS.Layers, OS: held.Os, Arch: held.Architecture,
	}
	if !byManifest(held) {
		img.Config = held.ID
	}
	if held.Config != nil {
		img.Labels, img.Command = held.Config.Labels, slices.Concat(held.Config.Entrypoint, held.Config.Cmd)
	}
	// An image without a date has the zero time.
	img.Created, _ = time.Parse(time.RFC3339Nano, held.Created)
	return img, nil
}

// byManifest reports whether the ID of an image is that of its manifest or index, as containerd's
// store has it. Engines before API 1.48 tell that only by the name of its snapshotter.
func byManifest(held image.InspectResponse) bool {
	return held.Descriptor != nil || held.GraphDriver.Name == "overlayfs"
}

// TagImage implements provider.ImageStore.
func (p *Provider) TagImage(ctx context.Context, ref, name string) error {
	if err := p.api.ImageTag(ctx, ref, name); err != nil {
		return fmt.Errorf("naming image %q %q: %w", ref, name, explain(err))
	}
	return nil
}

// RemoveImage implements provider.ImageStore.
func (p *Provider) RemoveImage(ctx context.Context, ref string) error {
	_, err := p.api.ImageRemove(ctx, ref, image.RemoveOptions{PruneChildren: true})
	if err != nil && !errdefs.IsNotFound(err) {
		return fmt.Errorf("removing image %q: %w", ref, explain(err))
	}
	return nil
}

// realTags drops the engine's stand-in for "no tag".
func realTags(tags []string) []string {
	return slices.DeleteFunc(slices.Clone(tags), func(t string) bool { return t == "<none>:<none>" })
}
