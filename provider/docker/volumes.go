package docker

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/volume"

	"github.com/kluster-project/kluster/internal/base/xslices"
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
		if sel.Matches(v.Labels) { // Podman lists the volumes that have any of the labels
			all = append(all, provider.Volume{Name: v.Name, Labels: v.Labels})
		}
	}
	return all, nil
}

// RemoveUnused implements provider.Volumes.
func (p *Provider) RemoveUnused(ctx context.Context, name string) error {
	err := p.api.VolumeRemove(ctx, name, false)
	if err != nil && !isVolumeGone(err) && !errdefs.IsConflict(err) {
		return fmt.Errorf("removing volume %s: %w", name, explain(err))
	}
	return nil
}

// isVolumeGone also recognizes Podman's server error for a volume that another client has just removed.
func isVolumeGone(err error) bool {
	return errdefs.IsNotFound(err) || err != nil && strings.Contains(err.Error(), "no such volume")
}

// nameVolumes replaces req's volume mounts with named volumes that it creates, as Podman requires.
// It returns the names that it generated for anonymous volumes. These have a random suffix, so that
// a node never gets the data of an earlier node with the same name.
func (p *Provider) nameVolumes(ctx context.Context, node string, req *request) (own []string, err error) {
	if p.traits.volumeOptions == "" {
		return nil, nil
	}
	isVolume := func(m mount.Mount) bool { return m.Type == mount.TypeVolume }
	for _, m := range xslices.Filter(req.host.Mounts, isVolume) {
		if m.Source == "" {
			m.Source = node + "-" + strings.ToLower(rand.Text()[:10])
			own = append(own, m.Source)
		}
		_, err := p.api.VolumeCreate(ctx, volume.CreateOptions{Name: m.Source, Labels: m.VolumeOptions.Labels})
		if err != nil && !strings.Contains(err.Error(), "already exists") { // nodes create a shared volume concurrently
			return own, err
		}
		bind := m.Source + ":" + m.Target + ":" + p.traits.volumeOptions
		if m.ReadOnly {
			bind += ",ro"
		}
		req.host.Binds = append(req.host.Binds, bind)
	}
	req.host.Mounts = slices.DeleteFunc(req.host.Mounts, isVolume)
	return own, nil
}

// dropVolumes removes the volumes of a node that could not be created, even if ctx is canceled.
func (p *Provider) dropVolumes(ctx context.Context, names []string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	for _, name := range names {
		_ = p.RemoveUnused(ctx, name) // on failure, Provider.Remove can still find it by label
	}
}
