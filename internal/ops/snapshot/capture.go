package snapshot

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/localvolume"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/store/etcddb"
	"github.com/kluster-project/kluster/internal/store/relocate"
)

// capture copies etcd and the volumes while the pods that write to the volumes are frozen.
func (s *saver) capture(ctx context.Context) (err error) {
	member, err := s.findEtcdMember(ctx)
	if err != nil {
		return err
	}
	s.content.Created = time.Now().UTC().Truncate(time.Second)
	capture := localvolume.Capture{
		Nodes:       apiservers.MachinesIn(s.running),
		Freeze:      s.content.VolumeData,
		IsHostMount: s.isHostMount,
		CopyEtcd:    func(ctx context.Context) error { return s.copyEtcd(ctx, member) },
		CopyVolume:  s.copyVolume,
	}
	if s.opt.Prover != nil && !s.opt.Broken { // a node that hangs would delay the copy
		capture.Finish = s.opt.Prover(ctx, s.Env, s.content)
	}
	s.volumes, err = capture.Run(ctx, s.Env)
	return err
}

// findEtcdMember returns a control plane whose etcd member has quorum.
func (s *saver) findEtcdMember(ctx context.Context) (n apiservers.Member, err error) {
	for _, n := range s.running {
		if !n.IsControlPlane() {
			break
		}
		if err = s.syncMember(ctx, n); err == nil {
			return n, nil
		}
	}
	if s.opt.Broken {
		return s.running[0], nil
	}
	return n, cluster.PreconditionError(fmt.Errorf("no etcd member has quorum: %w", err), "check the cluster's health with kluster top; an external etcd cannot be saved")
}

// syncMember uses a linearizable read to wait until the member has applied every acknowledged write.
func (s *saver) syncMember(ctx context.Context, n apiservers.Member) error {
	_, err := agentclient.Etcd(ctx, n.Node, agentapi.Etcd{Action: agentapi.EtcdSync})
	return err
}

func (s *saver) copyEtcd(ctx context.Context, n apiservers.Member) (err error) {
	if err := s.syncMember(ctx, n); err != nil && !s.opt.Broken { // include the writes that pods made before they were frozen
		return err
	}
	reply, err := agentclient.Etcd(ctx, n.Node, agentapi.Etcd{Action: agentapi.EtcdSnapshot})
	s.etcd = reply.Snapshot
	return err
}

// packCapture compresses the copied etcd and volume data into snapshot layers.
func (s *saver) packCapture(ctx context.Context) error {
	db, err := etcddb.Open(bytes.NewReader(s.etcd), s.CacheDir)
	if err != nil {
		return err
	}
	nodes, err := relocate.Nodes(db.Entries)
	if err != nil {
		return err
	}
	dropRemovedMetadata(&s.setup.Config, nodes)
	s.content.Revision = db.Revision
	if s.content.Etcd, err = s.draft.AddBytes(s.etcd); err != nil {
		return err
	}
	return s.packVolumes(ctx)
}
