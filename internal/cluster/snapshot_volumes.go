package cluster

import (
	"context"
	"errors"

	"github.com/kluster-project/kluster/provider"
)

// Labels of the volumes that snapshots use.
const (
	// SnapshotsLabel marks the volume that stores snapshots.
	SnapshotsLabel = "io.kluster.snapshots"
	// UnpackedLabel marks a volume of container images, shared by all clusters restored from one
	// snapshot. Its value identifies the images, or is NotStored if the snapshot is stored outside
	// the container engine.
	UnpackedLabel = "io.kluster.snapshot.images"
	NotStored     = "-"
)

// Unpacked is a volume that holds a snapshot's container images. There is one such volume for each
// combination of node image and container runtime.
type Unpacked struct {
	Image   string          `json:"image"`
	Runtime string          `json:"runtime"`
	Volume  provider.Volume `json:"volume"`
}

// StoresSnapshots reports whether the snapshot storage volume exists.
func (env *Env) StoresSnapshots(ctx context.Context) (bool, error) {
	found, err := env.Provider.Abilities().Volumes.Volumes(ctx, provider.Selector{SnapshotsLabel: ""})
	return len(found) > 0, err
}

// RemoveUnpacked removes unused volumes that hold the container images of snapshots. The callback
// receives each volume's UnpackedLabel value, and returns true to keep the volume.
func (env *Env) RemoveUnpacked(ctx context.Context, kept func(id string) bool) error {
	engine := env.Provider.Abilities().Volumes
	all, err := engine.Volumes(ctx, provider.Selector{UnpackedLabel: ""})
	for _, v := range all {
		if !kept(v.Labels[UnpackedLabel]) {
			err = errors.Join(err, engine.RemoveUnused(ctx, v.Name))
		}
	}
	return err
}

// ReleaseUnpacked removes unused volumes of snapshot container images after a cluster is deleted.
// If a snapshot is stored in the container engine, its volumes are kept for the next restore.
func (env *Env) ReleaseUnpacked(ctx context.Context, of Facts) error {
	if len(of.Unpacked) == 0 {
		return nil
	}
	stores, err := env.StoresSnapshots(ctx)
	if err != nil {
		return err
	}
	return env.RemoveUnpacked(ctx, func(id string) bool { return stores && id != NotStored })
}
