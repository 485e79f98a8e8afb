package create

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/etcddb"
	"github.com/kluster-project/kluster/internal/store/relocate"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

// Restoring a snapshot creates a cluster whose etcd starts with the snapshot's data. The API
// objects are preserved, but the nodes are new.

// relocated is a snapshot's API objects, rewritten for the new nodes.
type relocated struct {
	move *relocate.Move
	etcd []byte
}

// checkSnapshot checks that the snapshot is compatible with the engine and the requested cluster.
func checkSnapshot(cfg *clusterconfig.Cluster, host provider.Host, from *snapshotfmt.Snapshot) error {
	if from == nil {
		return nil
	}
	if saved := from.Content; len(saved.Images) > 0 && saved.Arch != host.Arch {
		return cluster.PreconditionError(fmt.Errorf("the snapshot's container images are for %s, but the container engine runs on %s", saved.Arch, host.Arch), "restore the snapshot on a host with the same architecture")
	}
	return from.Setup.Config.Fits(cfg)
}

// checkSavedImage checks that the nodes can run the snapshot's node image. A stock image that is missing
// or lacks a runtime is replaced with the default one.
func checkSavedImage(ctx context.Context, b *provision.Batch, from *snapshotfmt.Snapshot) error {
	ref := b.Cfg.Image
	if from == nil || ref != from.Setup.Config.Cluster.Image || !strings.HasPrefix(ref, nodespec.ImageRepository+":") {
		return nil
	}
	err := canRun(ctx, b.Provider, ref, b.Cfg.Nodes)
	if err == nil {
		return nil
	}
	if from.Setup.IsImageOwn {
		return cluster.PreconditionError(fmt.Errorf("cannot use your node image %s, which the snapshot names: %w", ref, err),
			"build or load it, or pass --image with the stock one that this prints: kluster build node-image --kubernetes-version %s",
			from.Content.Kubernetes)
	}

	b.Note(fmt.Sprintf("using the default node image instead of the snapshot's %s: %v", ref, err))
	b.Cfg.Image = ""
	return nil
}

func canRun(ctx context.Context, p provider.Provider, ref string, nodes []clusterconfig.Node) error {
	img, err := p.Image(ctx, ref)
	if err != nil {
		return err
	}
	manifest, err := nodeimages.ManifestOf(img)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if err := nodeimages.Suits(n, manifest); err != nil && n.Image == "" {
			return err
		}
	}
	return nil
}

// readSnapshot reads the snapshot's etcd data. Its result is nil if there is no snapshot.
func (c *creation) readSnapshot(background *steps.Group) *steps.Task[*etcddb.DB] {
	env, from := c.batch.Env, c.opt.From
	return steps.Start(background, func(ctx context.Context) (*etcddb.DB, error) {
		if from == nil {
			return nil, nil
		}
		return steps.Get(ctx, env.Reporter, "snapshot", "Reading the snapshot", func(ctx context.Context, _ status.Step) (*etcddb.DB, error) {
			return readEtcd(ctx, from, env.CacheDir)
		})
	})
}

func readEtcd(ctx context.Context, from *snapshotfmt.Snapshot, cacheDir string) (db *etcddb.DB, err error) {
	err = from.Unpack(ctx, from.Content.Etcd, func(r io.Reader) (err error) {
		db, err = etcddb.Open(r, cacheDir)
		return err
	})
	return db, err
}

// relocateObjects rewrites the saved objects for the new nodes' names and addresses.
func relocateObjects(b *provision.Rendered, from *snapshotfmt.Snapshot, db *etcddb.DB) (saved relocated, err error) {
	saved.move = relocate.New(oldPlace(from), newPlace(b))
	if err := checkVolumes(b.Cfg, from, saved); err != nil {
		return saved, err
	}
	db.Entries, err = saved.move.Apply(db.Entries)
	if err != nil {
		return saved, err
	}
	db.Bump(time.Now())
	saved.etcd, err = db.Encode()
	return saved, err
}

func oldPlace(from *snapshotfmt.Snapshot) relocate.Place {
	saved := from.Content
	p := relocate.Place{Subnets: saved.Subnets, APIHost: cluster.APIHost(saved.Cluster), CA: from.Setup.Keys["ca.crt"]}
	p.Nodes = xslices.Map(saved.Nodes, func(n snapshotfmt.Node) relocate.Node { return relocate.Node{Node: n} })
	return p
}

func newPlace(b *provision.Rendered) relocate.Place {
	p := relocate.Place{Subnets: b.Facts.Subnets, APIHost: cluster.APIHost(b.Cfg.Name), CA: b.CA.CACertificate(), Pool: balancerAddrs(b.Placed)}
	for _, n := range b.Cfg.Nodes {
		node := relocate.Node{Node: snapshotfmt.Node{Name: n.Name, Role: n.Role, Addrs: b.Addrs[n.Name]}, Classes: b.Runs[n.Name].RuntimeClasses()}
		node.Taints = xslices.Map(n.Taints, func(t clusterconfig.Taint) string { return t.Key })
		p.Nodes = append(p.Nodes, node)
	}
	return p
}

// withSavedFiles adds the snapshot's etcd data and encryption configuration to a control plane's
// files.
func (p *blueprint) withSavedFiles(files []nodespec.File) []nodespec.File {
	if p.from == nil {
		return files
	}
	if i := slices.IndexFunc(files, func(f nodespec.File) bool { return f.Path == kubeadm.EncryptionFile }); i >= 0 {
		files[i].Data = p.from.Setup.Encryption
	}
	return append(files, nodespec.File{Path: kubeadm.EtcdSnapshotFile, Mode: 0o600, Data: p.saved.etcd})
}

// awaitWorkloads waits until the pods that were Ready in the snapshot are Ready again and their
// Services route to them.
func (c *creation) awaitWorkloads(ctx context.Context, plan *blueprint, api *cluster.Cluster) error {
	if plan.from == nil {
		return nil
	}
	return c.do(ctx, "workloads", "Waiting for pods", func(ctx context.Context, step status.Step) error {
		saved := workload.Saved{Pods: plan.saved.move.Ready, At: plan.from.Content.Created}
		c.outcome.Verdict = workload.AwaitRestored(ctx, api, saved, step)
		return c.awaitConditions(ctx, step, ready.Conditions(api, api.Nodes(), c.batch.Began))
	})
}

// savedKeys returns the CAs and keys to reuse from the snapshot.
func savedKeys(opt Options) map[string][]byte {
	keys := map[string][]byte{}
	if opt.From != nil && !opt.NewCA {
		maps.Copy(keys, opt.From.Setup.Keys)
	}
	return keys
}
