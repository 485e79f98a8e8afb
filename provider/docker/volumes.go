package docker

import (
	"context"
	"fmt"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/volume"

	"github.com/kluster-project/kluster/provider"
)

// Volumes implements provider.Volumes.
func (p *Provider) Volumes(ctx context.Context, sel provider.Selector) ([]provider.Volume, error) {
	list, err := p.api.VolumeList(ctx, volume.ListOptions{Filters: labelFilter(sel)})
	if err != nil {
		return nil, fmt.Errorf("listing volumes: %w", explain(err))
	}
	var all []provider.Volume
	for _, v := range list.Volumes {
		all = append(all, provider.Volume{Name: v.Name, Labels: v.Labels})
	}
	return all, nil
}

// RemoveUnused implements provider.Volumes.
func (p *Provider) RemoveUnused(ctx context.Context, name string) error {
	err := p.api.VolumeRemove(ctx, name, false)
	if err != nil && !errdefs.IsNotFound(err) && !errdefs.IsConflict(err) {
		return fmt.Errorf("removing volume %s: %w", name, explain(err))
	}
	return nil
}
