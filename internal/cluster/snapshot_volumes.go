package cluster

import (
	"context"
	"errors"

	"github.com/kluster-project/kluster/provider"
)

// Labels of the volumes that snapshots have in an engine.
const (
	// SnapshotsLabel is on the one that stores them.
	SnapshotsLabel = "io.kluster.snapshots"
	// UnpackedLabel is on those with a snapshot's container images, which its clusters share. It holds
	// the ID of these images if the engine stores the snapshot, else NotStored.
	UnpackedLabel = "io.kluster.snapshot.images"
	NotStored     = "-"
)

// Unpacked is a volume with a snapshot's container images, for nodes of one image and runtime.
type Unpacked struct {
	Image   string          `json:"image"`
	Runtime string          `json:"runtime"`
	Volume  provider.Volume `json:"volume"`
}

// StoresSnapshots reports whether the engine has the volume of snapshots.
func (m *Manager) StoresSnapshots(ctx context.Context) (bool, error) {
	found, err := m.Provider.Abilities().Volumes.Volumes(ctx, provider.Selector{SnapshotsLabel: ""})
	return len(found) > 0, err
}

// RemoveUnpacked removes the unpacked images that no cluster uses, but for those whose ID is kept.
func (m *Manager) RemoveUnpacked(ctx context.Context, kept func(id string) bool) error {
	engine := m.Provider.Abilities().Volumes
	all, err := engine.Volumes(ctx, provider.Selector{UnpackedLabel: ""})
	for _, v := range all {
		if !kept(v.Labels[UnpackedLabel]) {
			err = errors.Join(err, engine.RemoveUnused(ctx, v.Name))
		}
	}
	return err
}

// ReleaseUnpacked follows the end of a cluster. The images of stored snapshots stay for the next one.
func (m *Manager) ReleaseUnpacked(ctx context.Context, of Facts) error {
	if len(of.Unpacked) == 0 {
		return nil
	}
	stores, err := m.StoresSnapshots(ctx)
	if err != nil {
		return err
	}
	return m.RemoveUnpacked(ctx, func(id string) bool { return stores && id != NotStored })
}
