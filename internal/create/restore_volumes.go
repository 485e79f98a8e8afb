package create

import (
	"context"
	"fmt"
	"io"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/cluster/localvolume"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/kube/kubeadm"
	"github.com/kluster-project/kluster/internal/snapshot/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

func (c *creation) restoresVolumes() bool { return c.restores() && len(c.opt.From.Content.Volumes) > 0 }

// volumesOf returns the snapshot's volumes that are restored to the given node.
func (c *creation) volumesOf(n clusterconfig.Node) []snapshotfmt.Volume {
	return xslices.Filter(c.opt.From.Content.Volumes, func(v snapshotfmt.Volume) bool { return c.restored.move.Heirs[v.Node].Name == n.Name })
}

// checkVolumes rejects a snapshot if restoring it would write to one of the user's mounts, or to a
// path outside the volume directories.
func (c *creation) checkVolumes() error {
	for _, n := range c.Cfg.Nodes {
		for _, v := range c.volumesOf(n) {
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

// restoreVolumes copies the snapshot's volume data to the nodes. It then writes a marker file that
// etcd's startup waits for, so that no pod runs before its data is complete.
func (c *creation) restoreVolumes(ctx context.Context) error {
	if err := xslices.Parallel(ctx, c.Cfg.Nodes, c.fillVolumes); err != nil {
		return err
	}
	return c.eachNode(ctx, nodespec.RoleControlPlane, func(ctx context.Context, n provider.Node) error {
		return innode.PutFiles(ctx, c.Provider, n, nodespec.File{Path: kubeadm.VolumesRestoredFile, Mode: 0o644})
	})
}

func (c *creation) fillVolumes(ctx context.Context, config clusterconfig.Node) error {
	n, volumes := c.Nodes[config.Name], c.volumesOf(config)
	if len(volumes) == 0 {
		return nil
	}
	if err := innode.WaitBooted(ctx, c.Provider, n); err != nil {
		return err
	}
	for _, v := range volumes {
		volume := localvolume.Volume{Node: n, Dir: v.Path}
		err := c.opt.From.Unpack(ctx, v.Blob, func(r io.Reader) error { return volume.Restore(ctx, c.Env, r) })
		if err != nil {
			return err
		}
	}
	return nil
}
