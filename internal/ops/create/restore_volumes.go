package create

import (
	"context"
	"fmt"
	"io"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/localvolume"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

// restoresData reports whether the nodes get data from a snapshot after they have booted.
func restoresData(b *provision.Batch, from *snapshotfmt.Snapshot) bool {
	return from != nil && len(from.Content.Volumes) > 0 || loadsImages(b, from)
}

// volumesOf returns the snapshot's volumes that are restored to the given node.
func volumesOf(from *snapshotfmt.Snapshot, saved relocated, n clusterconfig.Node) []snapshotfmt.Volume {
	return xslices.Filter(from.Content.Volumes, func(v snapshotfmt.Volume) bool { return saved.move.Heirs[v.Node].Name == n.Name })
}

// checkVolumes rejects a snapshot if restoring it would write to one of the user's mounts, or to a
// path outside the volume directories.
func checkVolumes(cfg *clusterconfig.Cluster, from *snapshotfmt.Snapshot, saved relocated) error {
	for _, n := range cfg.Nodes {
		for _, v := range volumesOf(from, saved, n) {
			if err := v.Check(); err != nil {
				return err
			}
			if m, at := mountOf(n, v.Path); at != "" {
				return &cluster.InputError{Err: fmt.Errorf("mount of %s conflicts with a volume that node %s restores from the snapshot: %s", m.HostPath, n.Name, v.Path)}
			}
		}
	}
	return nil
}

// restoreData copies the snapshot's volume data to the nodes, and its images unless they mount them. It
// then writes a marker file that etcd's startup waits for, so that no pod runs before that is complete.
func restoreData(ctx context.Context, b *provision.Imaged, from *snapshotfmt.Snapshot, saved relocated, step status.Step) error {
	if err := xslices.Parallel(ctx, b.Cfg.Nodes, func(ctx context.Context, n clusterconfig.Node) error {
		return fillVolumes(ctx, b.Batch, from, saved, n)
	}); err != nil {
		return err
	}
	if !from.Content.VolumeData {
		for _, v := range from.Content.Volumes {
			step.Note("warning: volume %s is empty, because the snapshot has no volume data", v.Path)
		}
	}
	if loadsImages(b.Batch, from) {
		if err := loadImages(ctx, b, from, step); err != nil {
			return err
		}
	}
	return eachNode(ctx, b.Batch, nodespec.RoleControlPlane, func(ctx context.Context, n cluster.Node) error {
		return n.PutFiles(ctx, nodespec.File{Path: kubeadm.VolumesRestoredFile, Mode: 0o644})
	})
}

func fillVolumes(ctx context.Context, b *provision.Batch, from *snapshotfmt.Snapshot, saved relocated, config clusterconfig.Node) error {
	n, volumes := b.Nodes[config.Name], volumesOf(from, saved, config)
	if len(volumes) == 0 && !loadsImages(b, from) {
		return nil
	}
	if err := n.WaitBooted(ctx); err != nil {
		return err
	}
	for _, v := range volumes {
		volume := localvolume.Volume{Node: n, Dir: v.Path}
		err := from.Unpack(ctx, v.Blob, func(r io.Reader) error { return volume.Restore(ctx, r) })
		if err != nil {
			return err
		}
	}
	return nil
}
