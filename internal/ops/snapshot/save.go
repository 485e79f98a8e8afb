package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/localvolume"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

// SaveOptions configures Save.
type SaveOptions struct {
	Cluster, Name string
	// To is the destination: a file or REGISTRY/REPOSITORY:TAG. If it is empty, the snapshot is stored
	// in the container engine.
	To string
	// SkipVolumes saves the local volumes as empty directories.
	SkipVolumes bool
	// Recipients are the keys with which the file is encrypted.
	Recipients []snapshotfmt.Recipient
	// Broken allows a partial snapshot if nodes are down or etcd has no quorum.
	Broken bool
	// Prover, if set, is reset.SnapshotProver, which makes a restore of the same cluster faster and safer.
	Prover func(context.Context, *cluster.Env, snapshotfmt.Content) func(context.Context, []localvolume.Volume) error
	// Quiet suppresses progress output.
	Quiet bool
}

type saver struct {
	*cluster.Env
	opt     SaveOptions
	draft   *snapshotfmt.Draft
	content snapshotfmt.Content
	setup   snapshotfmt.Setup
	facts   cluster.Facts
	// members lists all nodes, control planes first. running is the subset that is running.
	members, running []apiservers.Member

	store *store // nil unless saving to the container engine
	put   func(context.Context, *snapshotfmt.Snapshot) (added int64, err error)

	etcd    []byte
	volumes []localvolume.Volume
	result  Info

	archivesMu sync.Mutex
	archives   map[string]*os.File // by archiveKey
}

var savePlan = []steps.Step[*saver]{
	{Name: "cluster", Title: "Checking the cluster", Run: steps.Quiet((*saver).findCluster)},
	{Name: "destination", Title: "Checking the destination", Run: steps.Quiet((*saver).openDestination)},
	{Name: "keys and configuration", Title: "Reading keys and configuration", Run: steps.Quiet((*saver).readSetup)},
	// This step runs alone, to keep pods frozen as briefly as possible. It runs before images are
	// saved, to capture the cluster's state as early as possible.
	{Name: "etcd and volumes", Title: "Copying etcd and volumes", Run: steps.Quiet((*saver).capture)},
	{Name: "compressing", Title: "Compressing", Run: steps.Quiet((*saver).packCapture)},
	{Name: "container images", Title: "Saving container images", After: []string{"etcd and volumes"}, Run: (*saver).saveImages},
	{Name: "writing", Title: "Writing the snapshot", After: []string{"compressing", "container images"}, Run: steps.Quiet((*saver).write)},
}

// Save saves a running cluster without stopping it. A failed save leaves nothing behind.
func Save(ctx context.Context, env *cluster.Env, opt SaveOptions) (*Info, error) {
	if err := snapshotfmt.CheckName(opt.Name); err != nil {
		return nil, err
	}
	if len(opt.Recipients) > 0 && (opt.To == "" || snapshotfmt.PlaceOf(opt.To) == snapshotfmt.InRegistry) {
		return nil, failure.New("only snapshots saved to a file can be encrypted", failure.Exit(failure.CodeUsage), failure.Hint("add --to FILE"))
	}
	if opt.Quiet {
		quiet := *env
		quiet.Reporter = status.Discard
		env = &quiet
	}
	var info *Info
	how := change.Options{Kind: changespec.Snapshot, Cluster: opt.Cluster}
	_, err := change.Run(ctx, env, how, func(ctx context.Context, _ *change.Change) (err error) {
		info, err = saveLocked(ctx, env, opt)
		return err
	})
	return info, err
}

func saveLocked(ctx context.Context, env *cluster.Env, opt SaveOptions) (*Info, error) {
	s := &saver{Env: env, opt: opt, draft: snapshotfmt.NewDraft(env.CacheDir), archives: map[string]*os.File{}}
	s.content = snapshotfmt.Content{Name: opt.Name, Cluster: opt.Cluster, VolumeData: !opt.SkipVolumes}
	err := steps.Run(ctx, s, env.Reporter, steps.Back{}, savePlan)
	if host.DiskFull(err) {
		err = cluster.PreconditionError(err, "free up space at the snapshot's destination and in %s (KLUSTER_CACHE), which holds a temporary copy", env.CacheDir)
	}
	if err := errors.Join(err, s.close(ctx, err != nil)); err != nil {
		return nil, err
	}
	return &s.result, nil
}

func (s *saver) close(ctx context.Context, failed bool) error {
	for _, archive := range s.archives {
		archive.Close()
	}
	switch err := s.draft.Close(); {
	case s.store == nil:
		return err
	case failed:
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTimeout)
		defer cancel()
		return errors.Join(err, s.store.remove(ctx))
	default:
		return errors.Join(err, s.store.Close())
	}
}

func (s *saver) findCluster(ctx context.Context) (err error) {
	c, err := cluster.Open(ctx, s.Env, s.opt.Cluster)
	if err != nil {
		return err
	}
	if s.facts, err = c.Facts(ctx); err != nil {
		return err
	}
	if s.members, err = apiservers.Members(ctx, c.Machines); err != nil {
		return err
	}
	slices.SortFunc(s.members, func(a, b apiservers.Member) int { // worker-10 sorts after worker-9
		return cmp.Or(cmp.Compare(a.NodeConf.Role, b.NodeConf.Role), cmp.Compare(len(a.Name), len(b.Name)), cmp.Compare(a.Name, b.Name))
	})
	return s.findRunning()
}

func (s *saver) findRunning() error {
	for _, n := range s.members {
		switch {
		case n.State == provider.StateRunning:
			s.running = append(s.running, n)
		case s.opt.Broken:
			s.Reporter.Note("%s is %s; skipping its images and volumes", n.Name, n.State)
		default:
			return cluster.PreconditionError(fmt.Errorf("%s is %s; all nodes must be running to save a snapshot", n.Name, n.State), "run kluster start %[1]s or kluster resume %[1]s", s.opt.Cluster)
		}
	}
	if len(s.running) == 0 || !s.running[0].IsControlPlane() {
		return apiservers.ErrNoAPI
	}
	return nil
}

// openDestination sets up where the snapshot is written, and fails early if it already exists.
func (s *saver) openDestination(ctx context.Context) (err error) {
	switch {
	case s.opt.To == "":
		if s.store, err = openStore(ctx, s.Env, s.running[0].Image); err != nil {
			return err
		}
		s.put = s.store.put
		if _, err := s.store.find(s.opt.Name); err == nil {
			return failure.New("snapshot "+s.opt.Name+" already exists", failure.Exit(failure.CodeUsage),
				failure.Hint("choose another name, or delete the existing snapshot: kluster snapshot delete %s", s.opt.Name))
		}
		return nil
	case snapshotfmt.PlaceOf(s.opt.To) == snapshotfmt.InRegistry:
		r, err := openRepository(ctx, s.Env, s.opt.To)
		if err != nil {
			return err
		}
		s.put = r.Push
		return r.Check(ctx)
	}
	s.put = func(ctx context.Context, saved *snapshotfmt.Snapshot) (int64, error) {
		return snapshotfmt.Bytes(saved.Content.Blobs()), saved.WriteFile(ctx, s.opt.To, s.opt.Recipients)
	}
	return snapshotfmt.CheckFile(s.opt.To)
}

func (s *saver) write(ctx context.Context) error {
	saved, err := s.draft.Finish(s.content, s.setup)
	if err != nil {
		return err
	}
	s.result = Describe(saved.Content)
	s.result.AddedBytes, err = s.put(ctx, saved)
	return err
}
