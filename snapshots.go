package kluster

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/reset"
	"github.com/kluster-project/kluster/internal/ops/snapshot"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

// SnapshotOptions configures what a snapshot includes and where it is saved. A snapshot contains
// all of the cluster's Secrets and private keys.
type SnapshotOptions struct {
	// Name is the snapshot name. It defaults to the cluster name, with dots replaced by dashes.
	Name string
	// To is the destination: a file or REGISTRY/REPOSITORY:TAG. If it is empty, the snapshot is
	// stored in the container engine. An existing snapshot is never overwritten.
	To string
	// SkipVolumes leaves out the data of local PersistentVolumes, so that they are restored empty. By
	// default, the pods that use them are frozen while it is copied.
	SkipVolumes bool
	// Recipients are age public keys to encrypt the snapshot for. Alternatively, set Passphrase.
	// Only files can be encrypted.
	Recipients []string
	Passphrase string
}

// Snapshot describes a saved cluster.
type Snapshot struct {
	Name, Cluster string
	Created       time.Time
	// Revision is the etcd revision. The snapshot contains exactly the writes up to that
	// resourceVersion.
	Revision int64
	Bytes    int64
}

func snapshotOf(i snapshot.Info) Snapshot {
	return Snapshot{Name: i.Name, Cluster: i.Cluster, Created: i.Created, Revision: i.Revision, Bytes: i.Bytes}
}

// Snapshot saves a running cluster without stopping it. To restore the snapshot, set
// CreateOptions.From.
func (e *Engine) Snapshot(ctx context.Context, name string, opt SnapshotOptions) (Snapshot, error) {
	return e.save(ctx, name, opt, false)
}

func (e *Engine) save(ctx context.Context, name string, opt SnapshotOptions, broken bool) (Snapshot, error) {
	if name == "" { // an empty name would select every cluster
		return Snapshot{}, ErrNotFound
	}
	if opt.Passphrase != "" {
		opt.Recipients = append(slices.Clip(opt.Recipients), snapshotfmt.PassphraseRecipient)
	}
	recipients, err := keysOf("", opt.Passphrase).Recipients(opt.Recipients)
	if err != nil {
		return Snapshot{}, err
	}
	info, err := snapshot.Save(ctx, e.env, snapshot.SaveOptions{
		Cluster: name, Name: cmp.Or(opt.Name, strings.ReplaceAll(name, ".", "-")), To: opt.To,
		SkipVolumes: opt.SkipVolumes, Recipients: recipients, Broken: broken, Prover: reset.SnapshotProver,
	})
	if err != nil {
		return Snapshot{}, markNotFound(err)
	}
	return snapshotOf(*info), nil
}

func keysOf(identity, passphrase string) snapshotfmt.Keys {
	return snapshotfmt.Keys{Identity: identity, Passphrase: func() (string, error) { return passphrase, nil }}
}

// Snapshots returns the snapshots stored in the container engine.
func (e *Engine) Snapshots(ctx context.Context) ([]Snapshot, error) {
	infos, err := snapshot.List(ctx, e.env)
	all := make([]Snapshot, len(infos))
	for i, info := range infos {
		all[i] = snapshotOf(info)
	}
	return all, err
}

// DeleteSnapshot deletes a snapshot from the container engine. Clusters restored from it keep
// running. It returns [ErrNotFound] if the snapshot does not exist.
func (e *Engine) DeleteSnapshot(ctx context.Context, name string) error {
	return markNotFound(snapshot.Delete(ctx, e.env, []string{name}))
}

// Test is the subset of *testing.T that [Cluster.KeepFailed] uses.
type Test interface {
	Failed() bool
	Logf(format string, args ...any)
}

// KeepFailed saves a snapshot of the cluster if the test has failed, and logs how to restore the
// snapshot. It works even if some nodes are down. Defer the call so that it runs before the test's
// cleanup.
func (c *Cluster) KeepFailed(ctx context.Context, t Test, opt SnapshotOptions) {
	if !t.Failed() {
		return
	}
	saved, err := c.engine.save(ctx, c.name, opt, true)
	if err != nil {
		t.Logf("failed to save cluster %s: %v", c.name, err)
		return
	}
	t.Logf("saved cluster %s, including its Secrets and keys; restore it with: kluster create --from %s", c.name, cmp.Or(opt.To, saved.Name))
}

// Checkpoint records the cluster's state, so that [Cluster.Reset] can return to it. It replaces a
// checkpoint of the same name. An empty name means "default".
func (c *Cluster) Checkpoint(ctx context.Context, name string) error {
	_, err := reset.Save(ctx, c.engine.env, reset.SaveOptions{Cluster: c.name, Name: name, Force: true})
	return markNotFound(err)
}

// ResetOptions configures [Cluster.Reset].
type ResetOptions struct {
	// Checkpoint is the name of the checkpoint. It defaults to the newest one. Every cluster has the
	// checkpoint "created", which is its state at the end of [Engine.Create].
	Checkpoint string
	// Hard forces a hard reset, which replaces etcd's data and restarts the control plane.
	Hard bool
	// KeepVolumes leaves the data in the existing volumes as it is.
	KeepVolumes bool
	// By default, your pods start again, unless that could lose files. RestartPods restarts those too.
	// KeepPods restarts only the pods that have changed, which keeps data that was seeded into memory.
	RestartPods, KeepPods bool
	// Timeout defaults to five minutes.
	Timeout time.Duration
}

// Reset restores the cluster to a checkpoint, clears its faults and starts stopped nodes. Existing
// clients keep working. It fails if any difference from the checkpoint remains; see docs/reset.md.
func (c *Cluster) Reset(ctx context.Context, opt ResetOptions) error {
	request := reset.Options{Cluster: c.name, Name: opt.Checkpoint, Hard: opt.Hard, KeepVolumes: opt.KeepVolumes, Timeout: opt.Timeout}
	switch {
	case opt.RestartPods && opt.KeepPods:
		return &cluster.InputError{Err: errors.New("RestartPods and KeepPods cannot both be set")}
	case opt.RestartPods:
		request.Restart = reset.RestartAll
	case opt.KeepPods:
		request.Restart = reset.RestartNone
	}
	_, err := reset.Run(ctx, c.engine.env, request)
	return markNotFound(err)
}

// Change is an object that differs from a checkpoint.
type Change struct {
	// Type is "added", "changed" or "deleted".
	Type                              string
	APIVersion, Kind, Namespace, Name string
	// Fields lists the paths of the changed fields.
	Fields []string
	// Addon names the add-on with which kluster installed an added object.
	Addon string
}

// String returns a line such as "changed Deployment default/web (spec.replicas)".
func (c Change) String() string { return reset.Change(c).String() }

// Diff returns what has changed since a checkpoint, or since the newest one if name is empty.
func (c *Cluster) Diff(ctx context.Context, name string) ([]Change, error) {
	changes, err := reset.Diff(ctx, c.engine.env, c.name, name)
	return xslices.Map(changes, func(c reset.Change) Change { return Change(c) }), markNotFound(err)
}
