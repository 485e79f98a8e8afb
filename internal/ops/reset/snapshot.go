package reset

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/localvolume"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/store/etcddb"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

// Restore is like Run, but returns the cluster to a snapshot that was saved from it.
func Restore(ctx context.Context, env *cluster.Env, from *snapshotfmt.Snapshot, opt Options) (*Result, error) {
	result, err := run(ctx, env, opt, func(t *target, ctx context.Context) (*source, error) { return t.loadSnapshot(ctx, from) })
	if result != nil {
		result.NodesWithoutData = from.Content.NodesWithoutData()
	}
	return result, err
}

// SnapshotProver returns the function that lets the nodes record a snapshot of their cluster, while the pods of the
// copied volumes are frozen. With that record, Restore copies only changed volumes, and can restart pods safely.
// It works without one, so a broken node does not fail the snapshot.
func SnapshotProver(ctx context.Context, env *cluster.Env, content snapshotfmt.Content) func(context.Context, []localvolume.Volume) error {
	prove, err := prepareProof(ctx, env, content)
	return func(ctx context.Context, copied []localvolume.Volume) error {
		if err == nil {
			err = prove(ctx, copied)
		}
		if err != nil {
			slog.Debug("cannot record the snapshot in the nodes", "error", err)
		}
		return context.Cause(ctx)
	}
}

func prepareProof(ctx context.Context, env *cluster.Env, content snapshotfmt.Content) (func(context.Context, []localvolume.Volume) error, error) {
	t, err := find(ctx, env, content.Cluster)
	if err != nil {
		return nil, err
	}
	t.nodes = xslices.Filter(t.nodes, isRunning)
	seen, err := t.look(ctx, view{measureVolumes: true})
	if err != nil {
		return nil, err
	}

	g := goal{saved: newBaseline(seen.live), id: proofIDOf(content)}
	unsaved, err := t.usedEmptyDirs(ctx, g.saved, seen)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, copied []localvolume.Volume) error {
		return t.onNodes(ctx, func(n apiservers.Member) agentapi.Request {
			record := g.firstRecord(n.Name, seen, t.record(n, copied).Volumes, unsaved[n.Name])
			return agentapi.Request{agentapi.StepRecord.With(*record)}
		})
	}, nil
}

func proofIDOf(content snapshotfmt.Content) string {
	sum := sha256.Sum256(fmt.Append(nil, content.Name, " ", content.Created.Unix()))
	return agentapi.SnapshotProofPrefix + hex.EncodeToString(sum[:8])
}

func (t *target) loadSnapshot(ctx context.Context, from *snapshotfmt.Snapshot) (*source, error) {
	keys, err := provision.ReadKeys(ctx, t.nodes[0].Node)
	if err != nil {
		return nil, err
	}
	if from.Content.Cluster != t.Name || !bytes.Equal(keys["ca.crt"].Data, from.Setup.Keys["ca.crt"]) {
		return nil, cluster.PreconditionError(fmt.Errorf("snapshot %q was not saved from this cluster", from.Content.Name),
			"create a cluster from it with kluster create --from; kluster reset then returns that cluster to the snapshot's state")
	}
	s := &source{title: fmt.Sprintf("snapshot %q", from.Content.Name), proofID: proofIDOf(from.Content)}
	if s.Info, err = infoOf(from); err != nil {
		return nil, err
	}
	s.Mounts, err = t.mounts(ctx)
	if err != nil {
		return nil, err
	}
	s.volumes = volumesOf(from.Content, s.Info)
	if v, ok := xslices.Find(from.Content.Volumes, func(v snapshotfmt.Volume) bool { return s.volumes.mounts.Overlap(v.Path) }); ok {
		return nil, &cluster.InputError{Err: fmt.Errorf("volume %s of the snapshot conflicts with a host mount", v.Path)}
	}
	s.restoreVolume = func(ctx context.Context, v localvolume.Volume) error {
		saved, _ := xslices.Find(from.Content.Volumes, func(saved snapshotfmt.Volume) bool { return saved.Node == v.Node.Name && saved.Path == v.Dir })
		return from.Unpack(ctx, saved.Blob, func(r io.Reader) error { return v.Restore(ctx, r) })
	}
	return s, from.Unpack(ctx, from.Content.Etcd, func(r io.Reader) (err error) {
		s.db, err = etcddb.Open(r, t.CacheDir)
		return err
	})
}

func volumesOf(content snapshotfmt.Content, info Info) savedVolumes {
	saved := info.savedVolumes()
	saved.hasData = content.VolumeData
	for _, n := range content.Nodes {
		// An older snapshot does not say whether it skipped a node, but it has no volume of one that it did.
		if n.Data != snapshotfmt.DataSaved && len(saved.dirs[n.Name]) == 0 {
			saved.listed.Delete(n.Name)
		}
	}
	return saved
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
