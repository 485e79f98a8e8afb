package checkpoint

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/snapshot/etcddb"
	"github.com/kluster-project/kluster/internal/snapshot/snapshotfmt"
)

// Restore is like Reset, but returns the cluster to a snapshot that was saved from it.
func Restore(ctx context.Context, env *cluster.Env, from *snapshotfmt.Snapshot, opt ResetOptions) (*Result, error) {
	if opt.Volumes && !from.Content.VolumeData {
		return nil, failure.New(fmt.Sprintf("snapshot %q was saved without volume data", from.Content.Name), failure.Exit(failure.CodeUsage), failure.Hint("omit --volumes"))
	}
	return run(ctx, env, opt, func(t *target, ctx context.Context) (*source, error) { return t.loadSnapshot(ctx, from) })
}

func (t *target) loadSnapshot(ctx context.Context, from *snapshotfmt.Snapshot) (*source, error) {
	keys, err := t.ReadKeys(ctx, t.nodes[0].Node)
	if err != nil {
		return nil, err
	}
	if from.Content.Cluster != t.name || !bytes.Equal(keys["ca.crt"].Data, from.Setup.Keys["ca.crt"]) {
		return nil, cluster.PreconditionError(fmt.Errorf("snapshot %q was not saved from this cluster", from.Content.Name),
			"create a cluster from it with kluster create --from; kluster reset then returns that cluster to the snapshot's state")
	}
	s := &source{title: fmt.Sprintf("snapshot %q", from.Content.Name)}
	if s.Info, err = infoOf(from); err != nil {
		return nil, err
	}
	mounts, err := t.mounts(ctx)
	if s.Mounts = mounts; err != nil {
		return nil, err
	}
	if v, ok := xslices.Find(from.Content.Volumes, func(v snapshotfmt.Volume) bool { return s.isMounted(v.Path) }); ok {
		return nil, &cluster.InputError{Err: fmt.Errorf("volume %s of the snapshot conflicts with a host mount", v.Path)}
	}
	s.restoreVolume = func(ctx context.Context, n cluster.Member, dir string) error {
		v, _ := xslices.Find(from.Content.Volumes, func(v snapshotfmt.Volume) bool { return v.Node == n.Name && v.Path == dir })
		return from.Unpack(ctx, v.Blob, func(r io.Reader) error {
			_, err := t.store(ctx, n, r, "restore_volume", dir)
			return err
		})
	}
	return s, from.Unpack(ctx, from.Content.Etcd, func(r io.Reader) (err error) {
		s.db, err = etcddb.Open(r, t.CacheDir)
		return err
	})
}

func infoOf(from *snapshotfmt.Snapshot) (Info, error) {
	info := Info{Name: from.Content.Name, Kubernetes: from.Content.Kubernetes}
	for _, n := range from.Content.Nodes {
		recorded, _ := xslices.Find(from.Setup.Config.Nodes, func(r clusterconfig.RecordedNode) bool { return r.Name == n.Name })
		node := Node{Name: n.Name, Addrs: n.Addrs, Runtime: recorded.Spec.Runtime, Replaced: n.Replaced}
		for _, v := range from.Content.Volumes {
			if err := v.Check(); err != nil {
				return info, err
			}
			if v.Node == n.Name {
				node.Volumes = append(node.Volumes, v.Path)
			}
		}
		info.Nodes = append(info.Nodes, node)
	}
	return info, nil
}
