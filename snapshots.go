package kluster

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/cluster/snapshots"
	"github.com/kluster-project/kluster/internal/snapshot"
)

// SnapshotOptions say what to save of a cluster, and where. A snapshot holds all its Secrets and keys.
type SnapshotOptions struct {
	// Name is the snapshot's; the default is the cluster's.
	Name string
	// To is a file or REGISTRY/REPOSITORY:TAG; "" for the engine. What is there is never replaced.
	To string
	// Volumes saves the data of local PersistentVolumes, whose pods are frozen meanwhile.
	Volumes bool
	// Recipients (public keys of age) or a Passphrase encrypt a file.
	Recipients []string
	Passphrase string
}

// Snapshot describes a saved cluster.
type Snapshot struct {
	Name, Cluster string
	Created       time.Time
	// Revision is etcd's: the snapshot has every write up to that resourceVersion, and no later one.
	Revision int64
	Bytes    int64
}

func snapshotOf(i snapshots.Info) Snapshot {
	return Snapshot{Name: i.Name, Cluster: i.Cluster, Created: i.Created, Revision: i.Revision, Bytes: i.Bytes}
}

// Snapshot saves a running cluster, which goes on. CreateOptions.From makes clusters of it.
func (e *Engine) Snapshot(ctx context.Context, cluster string, opt SnapshotOptions) (Snapshot, error) {
	return e.save(ctx, cluster, opt, false)
}

func (e *Engine) save(ctx context.Context, name string, opt SnapshotOptions, broken bool) (Snapshot, error) {
	if name == "" { // would select every cluster
		return Snapshot{}, ErrNotFound
	}
	if opt.Passphrase != "" {
		opt.Recipients = append(slices.Clip(opt.Recipients), snapshot.PassphraseWord)
	}
	recipients, err := keysOf("", opt.Passphrase).Recipients(opt.Recipients)
	if err != nil {
		return Snapshot{}, err
	}
	info, err := e.manager.SaveSnapshot(ctx, snapshots.SaveOptions{
		Cluster: name, Name: cmp.Or(opt.Name, strings.ReplaceAll(name, ".", "-")), To: opt.To, Volumes: opt.Volumes, Recipients: recipients, Broken: broken,
	})
	if err != nil {
		return Snapshot{}, told(err)
	}
	return snapshotOf(*info), nil
}

func keysOf(identity, passphrase string) snapshot.Keys {
	return snapshot.Keys{Identity: identity, Passphrase: func() (string, error) { return passphrase, nil }}
}

// Snapshots lists those in the engine.
func (e *Engine) Snapshots(ctx context.Context) ([]Snapshot, error) {
	infos, err := e.manager.Snapshots(ctx)
	all := make([]Snapshot, len(infos))
	for i, info := range infos {
		all[i] = snapshotOf(info)
	}
	return all, err
}

// DeleteSnapshot removes one from the engine; its clusters go on. The error is ErrNotFound if there is none.
func (e *Engine) DeleteSnapshot(ctx context.Context, name string) error {
	return told(e.manager.DeleteSnapshots(ctx, []string{name}))
}

// Test is what KeepFailed needs of a *testing.T.
type Test interface {
	Failed() bool
	Logf(format string, args ...any)
}

// KeepFailed saves the cluster if the test has failed, also with nodes down, and logs where. Defer it,
// so that it runs before the test cleans up.
func (c *Cluster) KeepFailed(ctx context.Context, t Test, opt SnapshotOptions) {
	if !t.Failed() {
		return
	}
	saved, err := c.engine.save(ctx, c.name, opt, true)
	if err != nil {
		t.Logf("cluster %s was not saved: %v", c.name, err)
		return
	}
	t.Logf("cluster %s as it was, with its Secrets and keys: kluster create --from %s", c.name, cmp.Or(opt.To, saved.Name))
}
