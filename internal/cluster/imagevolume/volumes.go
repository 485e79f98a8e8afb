// Package imagevolume manages the volumes into which the container images of snapshots are unpacked.
package imagevolume

import (
	"context"
	"errors"

	"github.com/kluster-project/kluster/internal/cluster"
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

// StoresSnapshots reports whether the snapshot storage volume exists.
func StoresSnapshots(ctx context.Context, p provider.Provider) (bool, error) {
	found, err := p.Abilities().Volumes.Volumes(ctx, provider.Selector{SnapshotsLabel: ""})
	return len(found) > 0, err
}

// RemoveUnused removes unused volumes that hold the container images of snapshots. The callback
// receives each volume's UnpackedLabel value, and returns true to keep the volume.
func RemoveUnused(ctx context.Context, p provider.Provider, kept func(id string) bool) error {
	engine := p.Abilities().Volumes
	all, err := engine.Volumes(ctx, provider.Selector{UnpackedLabel: ""})
	for _, v := range all {
		if !kept(v.Labels[UnpackedLabel]) {
			err = errors.Join(err, engine.RemoveUnused(ctx, v.Name))
		}
	}
	return err
}

// Release removes unused volumes of snapshot container images after a cluster is deleted.
// If a snapshot is stored in the container engine, its volumes are kept for the next restore.
func Release(ctx context.Context, p provider.Provider, of cluster.Facts) error {
	if len(of.Unpacked) == 0 {
		return nil
	}
	stores, err := StoresSnapshots(ctx, p)
	if err != nil {
		return err
	}
	return RemoveUnused(ctx, p, func(id string) bool { return stores && id != NotStored })
}
