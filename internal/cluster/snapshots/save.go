package snapshots

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/host"
	"github.com/kluster-project/kluster/internal/snapshot"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/internal/steps"
	"github.com/kluster-project/kluster/provider"
)

// SaveOptions say what to save, and where.
type SaveOptions struct {
	Cluster, Name string
	// To is a file or REGISTRY/REPOSITORY:TAG; "" for the engine.
	To string
	// Volumes saves the data of local volumes.
	Volumes bool
	// Recipients are those for whom a file is encrypted.
	Recipients []snapshot.Recipient
	// Broken saves what there is of a cluster whose nodes are down, or whose etcd has no quorum.
	Broken bool
	// Quiet reports nothing.
	Quiet bool
}

// saving is a save under way.
type saving struct {
	*Manager
	opt     SaveOptions
	draft   *snapshot.Draft
	content snapshot.Content
	setup   snapshot.Setup
	facts   cluster.Facts
	// members are all nodes, control planes first, and running those that can be asked.
	members, running []cluster.Member

	store *store // nil unless it goes into the engine
	put   func(context.Context, *snapshot.Snapshot) (added int64, err error)

	etcd    []byte
	volumes []*volume
	result  Info
}

var savePlan = []steps.Step[*saving]{
	{Name: "cluster", Run: steps.Quiet((*saving).findCluster)},
	{Name: "destination", Run: steps.Quiet((*saving).openDestination)},
	{Name: "keys and configuration", Run: steps.Quiet((*saving).readSetup)},
	// Alone and before the images, so that it is short and soon.
	{Name: "etcd and volumes", Run: (*saving).takeMoment},
	{Name: "compressing", Run: steps.Quiet((*saving).packMoment)},
	{Name: "container images", After: []string{"etcd and volumes"}, Run: (*saving).saveImages},
	{Name: "writing", After: []string{"compressing", "container images"}, Run: steps.Quiet((*saving).write)},
}

// longestSave bounds the copy of etcd.
const longestSave = 30 * time.Minute

// SaveSnapshot saves a running cluster, which goes on. A save that fails leaves nothing.
func (m *Manager) SaveSnapshot(ctx context.Context, opt SaveOptions) (*Info, error) {
	if err := snapshot.CheckName(opt.Name); err != nil {
		return nil, err
	}
	if len(opt.Recipients) > 0 && (opt.To == "" || snapshot.PlaceOf(opt.To) == snapshot.InRegistry) {
		return nil, failure.New("only files are encrypted", failure.Exit(failure.CodeUsage), failure.Hint("give --to FILE"))
	}
	if opt.Quiet {
		quiet := *m.Manager
		quiet.Reporter = status.Discard
		m = New(&quiet)
	}
	machines, err := m.Existing(ctx, opt.Cluster)
	if err != nil {
		return nil, err
	}
	if made, err := m.IsMade(ctx, machines); !made {
		return nil, cmp.Or(err, cluster.UnfitError(fmt.Errorf("cluster %q is not complete", opt.Cluster), "wait until its create has ended"))
	}
	ctx, unlock, err := m.Lock(ctx, cluster.SnapshotWork, opt.Cluster, machines)
	if err != nil {
		return nil, err
	}
	defer unlock()
	s := &saving{Manager: m, opt: opt, draft: snapshot.NewDraft(m.CacheDir)}
	s.content = snapshot.Content{Name: opt.Name, Cluster: opt.Cluster, VolumeData: opt.Volumes}
	err = steps.Run(ctx, s, m.Reporter, steps.Back{}, savePlan)
	if host.DiskFull(err) {
		err = cluster.UnfitError(err, "a save needs room for the snapshot at its destination, and meanwhile in %s (KLUSTER_CACHE)", m.CacheDir)
	}
	if err := errors.Join(err, s.close(ctx, err != nil)); err != nil {
		return nil, err
	}
	return &s.result, nil
}

func (s *saving) close(ctx context.Context, failed bool) error {
	for _, v := range s.volumes {
		v.archive.Close()
	}
	switch err := s.draft.Close(); {
	case s.store == nil:
		return err
	case failed:
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTime)
		defer cancel()
		return errors.Join(err, s.store.remove(ctx))
	default:
		return errors.Join(err, s.store.Close())
	}
}

func (s *saving) findCluster(ctx context.Context) (err error) {
	var machines []provider.Node
	if machines, s.facts, err = s.MachinesOf(ctx, s.opt.Cluster); err != nil {
		return err
	}
	if s.members, err = s.Members(ctx, machines); err != nil {
		return err
	}
	slices.SortFunc(s.members, func(a, b cluster.Member) int { // worker-10 comes after worker-9
		return cmp.Or(cmp.Compare(a.NodeConf.Role, b.NodeConf.Role), cmp.Compare(len(a.Name), len(b.Name)), cmp.Compare(a.Name, b.Name))
	})
	return s.findRunning()
}

func (s *saving) findRunning() error {
	for _, n := range s.members {
		switch {
		case n.State == provider.StateRunning:
			s.running = append(s.running, n)
		case s.opt.Broken:
			s.Reporter.Note("%s is %s: its images and volumes are not saved", n.Name, n.State)
		default:
			return cluster.UnfitError(fmt.Errorf("%s is %s, and only running nodes can be saved", n.Name, n.State), "kluster start %[1]s, or kluster resume %[1]s", s.opt.Cluster)
		}
	}
	if len(s.running) == 0 || !cluster.IsControlPlane(s.running[0].Node) {
		return cluster.ErrNoAPI
	}
	return nil
}

// openDestination refuses one that is taken, before the cluster notices anything.
func (s *saving) openDestination(ctx context.Context) (err error) {
	switch {
	case s.opt.To == "":
		if s.store, err = s.openStore(ctx, s.running[0].Image); err != nil {
			return err
		}
		s.put = s.store.put
		if _, err := s.store.find(s.opt.Name); err == nil {
			return failure.New("snapshot "+s.opt.Name+" is there already", failure.Exit(failure.CodeUsage),
				failure.Hint("choose another name, or remove it: kluster snapshot delete %s", s.opt.Name))
		}
		return nil
	case snapshot.PlaceOf(s.opt.To) == snapshot.InRegistry:
		r, err := s.repository(ctx, s.opt.To)
		if err != nil {
			return err
		}
		s.put = r.Push
		return r.Check(ctx)
	}
	s.put = func(ctx context.Context, saved *snapshot.Snapshot) (int64, error) {
		return snapshot.Bytes(saved.Content.Blobs()), saved.WriteFile(ctx, s.opt.To, s.opt.Recipients)
	}
	return snapshot.CheckFile(s.opt.To)
}

func (s *saving) write(ctx context.Context) error {
	saved, err := s.draft.Finish(s.content, s.setup)
	if err != nil {
		return err
	}
	s.result = Describe(saved.Content)
	s.result.AddedBytes, err = s.put(ctx, saved)
	return err
}
