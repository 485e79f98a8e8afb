package snapshots

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/snapshot"
	"github.com/kluster-project/kluster/internal/snapshot/etcddb"
	"github.com/kluster-project/kluster/internal/snapshot/relocate"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/provider"
)

// takeMoment copies etcd and the volumes, while the pods that write to these are frozen.
func (s *saving) takeMoment(ctx context.Context, step status.Step) (err error) {
	if err := s.findVolumes(ctx); err != nil {
		return err
	}
	member, err := s.anEtcd(ctx)
	if err != nil {
		return err
	}
	s.content.Created = time.Now().UTC().Truncate(time.Second)
	if len(s.volumes) > 0 && !s.opt.Volumes {
		step.Note("%s will be empty after a restore; --volumes saves the data", status.Count(len(s.volumes), "volume"))
	}
	return s.whileFrozen(ctx, func() error {
		group, ctx := errgroup.WithContext(ctx)
		group.SetLimit(atOnce)
		group.Go(func() error { return s.copyEtcd(ctx, member) })
		for _, v := range s.volumes {
			group.Go(func() error { return s.copyVolume(ctx, v) })
		}
		return group.Wait()
	})
}

// atOnce is how many folders are copied at a time.
const atOnce = 4

// anEtcd finds a member that is part of a quorum.
func (s *saving) anEtcd(ctx context.Context) (n cluster.Member, err error) {
	for _, n := range s.running {
		if !cluster.IsControlPlane(n.Node) {
			break
		}
		if err = s.catchUp(ctx, n); err == nil {
			return n, nil
		}
	}
	if s.opt.Broken {
		return s.running[0], nil
	}
	return n, cluster.UnfitError(fmt.Errorf("no member of etcd answers for a quorum: %w", err), "kluster top shows how the cluster is; an external etcd cannot be saved")
}

// catchUp returns when a member has every acknowledged write, which a linearizable read waits for.
func (s *saving) catchUp(ctx context.Context, n cluster.Member) error {
	read := cluster.EtcdRequest(n.Addrs[0], "/v3/kv/range", map[string][]byte{"key": []byte("health")}, time.Minute)
	return s.Provider.Exec(ctx, n.ID, provider.Command{Args: read})
}

func (s *saving) copyEtcd(ctx context.Context, n cluster.Member) error {
	if err := s.catchUp(ctx, n); err != nil && !s.opt.Broken { // with what pods wrote until they were frozen
		return err
	}
	ask := cluster.EtcdRequest(n.Addrs[0], "/v3/maintenance/snapshot", struct{}{}, longestSave)
	return snapshot.Pipe(func(w io.Writer) error {
		return s.Provider.Exec(ctx, n.ID, provider.Command{Args: ask, Stdout: w})
	}, func(r io.Reader) error {
		for answers := json.NewDecoder(r); answers.More(); {
			var part struct{ Result struct{ Blob []byte } }
			if err := answers.Decode(&part); err != nil {
				return fmt.Errorf("reading etcd's snapshot: %w", err)
			}
			s.etcd = append(s.etcd, part.Result.Blob...)
		}
		return nil
	})
}

// packMoment makes layers of what takeMoment has copied.
func (s *saving) packMoment(ctx context.Context) error {
	db, err := etcddb.Open(bytes.NewReader(s.etcd), s.CacheDir)
	if err != nil {
		return err
	}
	nodes, err := relocate.Nodes(db.Entries)
	if err != nil {
		return err
	}
	forgetRemoved(&s.setup.Config, nodes)
	s.content.Revision = db.Revision
	if s.content.Etcd, err = s.draft.AddBytes(s.etcd); err != nil {
		return err
	}
	return s.packVolumes(ctx)
}
