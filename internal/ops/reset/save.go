package reset

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/localvolume"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/etcddb"
	"github.com/kluster-project/kluster/provider"
)

// SaveOptions configures Save.
type SaveOptions struct {
	// Name is the checkpoint's name. If it is empty, "default" is used.
	Cluster, Name string
	// Force replaces an existing checkpoint. The checkpoint named Default is always replaced.
	Force bool
}

// Save saves a checkpoint of a running cluster.
func Save(ctx context.Context, env *cluster.Env, opt SaveOptions) (*Info, error) {
	if err := CheckName(opt.Name); err != nil {
		return nil, err
	}
	name := cmp.Or(opt.Name, Default)
	if err := change.Recover(ctx, env, changespec.Checkpoint, opt.Cluster); err != nil {
		return nil, err
	}
	t, err := open(ctx, env, opt.Cluster)
	if err != nil {
		return nil, err
	}
	if n, ok := xslices.Find(t.nodes, func(n apiservers.Member) bool { return n.State != provider.StateRunning }); ok {
		return nil, cluster.PreconditionError(fmt.Errorf("%s is %s; all nodes must be running to save a checkpoint", n.Name, n.State), "start it: kluster start %s", t.Name)
	}
	ctx, unlock, err := t.lock(ctx, changespec.Checkpoint)
	if err != nil {
		return nil, err
	}
	defer unlock()
	if exists, err := t.has(ctx, name); err != nil {
		return nil, err
	} else if exists && name != Default && !opt.Force {
		return nil, failure.New(fmt.Sprintf("checkpoint %q already exists", name), failure.Exit(failure.CodeUsage), failure.Hint("choose another name, or replace it with --force"))
	}
	if err := t.Connect(ctx); err != nil {
		return nil, err
	}

	done := env.Reporter.Start("Saving checkpoint "+name, 0)
	notReady := ready.Survey(ctx, ready.Conditions(t.Cluster, t.Nodes(), time.Time{})...)
	info, err := t.save(ctx, Info{Name: name, Replaced: name == Created, NotReady: notReady})
	if err == nil {
		err = t.remove(ctx, t.holders()[1:], name)
	}
	done(err)
	garbageErr := t.collectGarbage(ctx) // a failed save leaves garbage too
	if err != nil {
		return info, err
	}
	return info, garbageErr
}

// Creation is what a create knows about its cluster, and need not be read from the nodes.
type Creation struct {
	Config *clusterconfig.Cluster
	// NodeConfs is keyed by node name.
	NodeConfs map[string]nodespec.Node
	// MayRunOperators makes SaveCreated wait until objects stop changing.
	MayRunOperators bool
	Finished        []*corev1.Pod
}

// SaveCreated saves the "created" checkpoint during cluster creation. It does not lock the cluster.
func SaveCreated(ctx context.Context, env *cluster.Env, c Creation) error {
	t, err := find(ctx, env, c.Config.Name)
	if err != nil {
		return err
	}
	for i := range t.nodes {
		n := &t.nodes[i]
		n.NodeConf = c.NodeConfs[n.Name]
		n.Addrs = n.NodeConf.Addrs
	}
	if c.MayRunOperators {
		live, err := t.read(ctx)
		if err != nil {
			return err
		}
		busy, err := awaitQuiet(ctx, live, t.read)
		if err != nil {
			return err
		}
		if busy != "" {
			t.warnOfChanges(busy, Created)
		}
	}
	_, err = t.saveWithMounts(ctx, Info{Name: Created, Mounts: mountsOf(c.Config.Record()), Finished: xslices.Map(c.Finished, finishedPod)})
	return err
}

func (t *target) warnOfChanges(last, checkpoint string) {
	t.Reporter.Note("warning: objects are still changing after %s (%s); the cluster will differ from checkpoint %q", quietTimeout, last, checkpoint)
}

// settleTimeout limits the wait for controllers before a checkpoint is saved.
const settleTimeout = 10 * time.Second

func (t *target) save(ctx context.Context, info Info) (*Info, error) {
	var err error
	info.Mounts, err = t.mounts(ctx)
	if err != nil {
		return nil, err
	}
	return t.saveWithMounts(ctx, info)
}

// saveWithMounts is like save, for an info that already has its Mounts.
func (t *target) saveWithMounts(ctx context.Context, info Info) (*Info, error) {
	info.Version, info.ID, info.Kubernetes = Version, rand.Text(), t.kubernetes
	info.EmptyDirLimit = emptyDirLimit
	info.RecordsWriters = true
	db, err := t.captureSettled(ctx, &info)
	if err != nil {
		return nil, err
	}
	warnOfLargeEmptyDirs(t.Reporter, info)
	info.Created, info.Objects = time.Now().UTC().Truncate(time.Second), len(db.Entries)
	data, err := db.Encode()
	if err != nil {
		return nil, err
	}
	return &info, t.put(ctx, info, data)
}

// captureSettled retries until the controllers are idle. If the checkpoint captured unfinished work,
// they would redo it after every reset, and the cluster would never match the checkpoint.
func (t *target) captureSettled(ctx context.Context, info *Info) (*etcddb.DB, error) {
	for began := time.Now(); ; {
		db, err := t.capture(ctx, info)
		if err != nil {
			return nil, err
		}
		busy := stateOf(db).unsettled()
		if busy == "" {
			return db, nil
		}
		if time.Since(began) > settleTimeout {
			t.Reporter.Note("warning: %s; a reset to checkpoint %q may fail", busy, info.Name)
			return db, nil
		}
		if !wait.For(ctx, 2*apicall.PollEvery) {
			return nil, context.Cause(ctx)
		}
	}
}

func (t *target) mounts(ctx context.Context) ([]string, error) {
	text, err := t.nodes[0].ReadFile(ctx, nodespec.RecordFile)
	if errors.Is(err, provider.ErrNotFound) {
		return nil, cluster.PreconditionError(fmt.Errorf("cluster %q was created by an older kluster version that did not record its configuration", t.Name), "recreate the cluster with this version of kluster")
	}
	var config clusterconfig.Record
	if err == nil {
		err = json.Unmarshal(text, &config)
	}
	return mountsOf(config), err
}

// capture copies etcd and the volumes, and records the nodes in info.
func (t *target) capture(ctx context.Context, info *Info) (*etcddb.DB, error) {
	seen, err := t.lookAtObjects(ctx, view{measureVolumes: true, saveConfigAs: info.ID})
	if err != nil {
		return nil, err
	}
	running := newBaseline(seen.live)
	emptyDirs, err := t.usedEmptyDirs(ctx, running, seen)
	if err != nil {
		return nil, err
	}
	var db *etcddb.DB
	copied, err := localvolume.Capture{
		Nodes:       apiservers.MachinesIn(t.nodes),
		Freeze:      true,
		Known:       volumesToCopy(t.nodes, seen, emptyDirs),
		IsHostMount: func(v localvolume.Volume) bool { return localvolume.HostMounts(info.Mounts).Overlap(v.Dir) },
		CopyEtcd: func(ctx context.Context) (err error) {
			db, err = t.copyEtcd(ctx)
			return err
		},
		CopyVolume: func(ctx context.Context, v localvolume.Volume) error {
			return v.ArchiveInNode(ctx, archiveOf(info.ID, v))
		},
		Finish: func(ctx context.Context, copied []localvolume.Volume) error {
			return t.onNodes(ctx, func(n apiservers.Member) agentapi.Request {
				tooLarge := xslices.Filter(emptyDirs[n.Name], func(e EmptyDir) bool { return e.TooLarge })
				record := goal{saved: running, id: info.ID}.firstRecord(n.Name, seen, t.record(n, copied).Volumes, tooLarge)
				record.SavesPulls = true
				return agentapi.Request{agentapi.StepRecord.With(*record)}
			})
		},
	}.Run(ctx, t.Env)
	info.Nodes = nil
	for _, n := range t.nodes {
		node := t.record(n, copied)
		node.EmptyDirs = emptyDirs[n.Name]
		info.Nodes = append(info.Nodes, node)
	}
	return db, err
}

func (t *target) record(n apiservers.Member, copied []localvolume.Volume) Node {
	node := nodeOf(n)
	for _, r := range t.replaced {
		if r.Node == n.Name {
			node.Replaced = append(node.Replaced, r.Name)
		}
	}
	for _, v := range copied {
		if v.Node.Name == n.Name && v.Pod == "" {
			node.Volumes = append(node.Volumes, v.Dir)
		}
	}
	return node
}

func (t *target) copyEtcd(ctx context.Context) (*etcddb.DB, error) {
	// An etcd snapshot copies one member, which may lag. A linearizable read makes it catch up.
	if len(t.controlPlanes()) > 1 {
		if _, err := t.etcd(ctx, agentapi.Etcd{Action: agentapi.EtcdSync}); err != nil {
			return nil, err
		}
	}
	reply, err := t.etcd(ctx, agentapi.Etcd{Action: agentapi.EtcdSnapshot})
	if err != nil {
		return nil, err
	}
	db, err := etcddb.Open(bytes.NewReader(reply.Snapshot), t.CacheDir)
	if err != nil {
		return nil, err
	}
	db.Entries = slices.DeleteFunc(db.Entries, func(e *etcddb.Entry) bool { return strings.HasPrefix(e.Key, root+"events/") })
	return db, nil
}
