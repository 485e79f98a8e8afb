package create

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/kube/kubeadm"
	"github.com/kluster-project/kluster/internal/snapshot/etcddb"
	"github.com/kluster-project/kluster/internal/snapshot/relocate"
	"github.com/kluster-project/kluster/internal/snapshot/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

// Restoring a snapshot creates a cluster whose etcd starts with the snapshot's data. The API
// objects are preserved, but the nodes are new.

// restoration holds the additional state needed to create a cluster from a snapshot.
type restoration struct {
	move    *relocate.Move
	db      *etcddb.DB
	etcd    []byte               // the etcd snapshot, rewritten for the new nodes
	helpers []*nodeimages.Helper // containers that protect the unpacked images from removal until the nodes mount them
	usable  bool                 // if true, the cluster is kept for debugging when its workloads do not recover
	partial string               // name of a volume into which images were only partly unpacked
}

func (c *creation) restores() bool { return c.opt.From != nil }

func (r *restoration) close() error {
	return errors.Join(xslices.Map(r.helpers, func(h *nodeimages.Helper) error { return h.Remove() })...)
}

// checkSnapshot checks that the snapshot is compatible with the engine and the requested cluster.
func (c *creation) checkSnapshot(context.Context) error {
	if !c.restores() {
		return nil
	}
	if err := provider.Lacks(c.Provider.Abilities().Volumes); err != nil {
		return err
	}
	if saved := c.opt.From.Content; len(saved.Images) > 0 && saved.Arch != c.host.Arch {
		return cluster.PreconditionError(fmt.Errorf("the snapshot's container images are for %s, but the container engine runs on %s", saved.Arch, c.host.Arch), "restore the snapshot on a host with the same architecture")
	}
	return c.opt.From.Setup.Config.Fits(c.Cfg)
}

// savedKeys returns the CAs and keys to reuse from the snapshot.
func (c *creation) savedKeys() map[string][]byte {
	keys := map[string][]byte{}
	if c.restores() && !c.opt.NewCA {
		maps.Copy(keys, c.opt.From.Setup.Keys)
	}
	return keys
}

// forgetSavedImage switches to the default node image if the snapshot's node image is missing or
// lacks a runtime that the nodes need.
func (c *creation) forgetSavedImage(ctx context.Context) {
	ref := c.Cfg.Image
	if !c.restores() || ref != c.opt.From.Setup.Config.Cluster.Image || !strings.HasPrefix(ref, nodespec.ImageRepository+":") {
		return
	}
	img, missing := c.Provider.Image(ctx, ref)
	holds, foreign := nodeimages.ManifestOf(img)
	_, unsupported := nodeimages.RunsOf(c.Cfg.Nodes[0], holds)
	if err := cmp.Or(missing, foreign, unsupported); err != nil {
		c.Note(fmt.Sprintf("using the default node image instead of the snapshot's %s: %v", ref, err))
		c.Cfg.Image = ""
	}
}

func (c *creation) readEtcd(ctx context.Context) error {
	return c.opt.From.Unpack(ctx, c.opt.From.Content.Etcd, func(r io.Reader) (err error) {
		c.restored.db, err = etcddb.Open(r, c.CacheDir)
		return err
	})
}

// relocateObjects rewrites the saved objects for the new nodes' names and addresses.
func (c *creation) relocateObjects(context.Context) (err error) {
	r := &c.restored
	r.move = relocate.New(c.oldPlace(), c.newPlace())
	if err := c.checkVolumes(); err != nil {
		return err
	}
	if r.db.Entries, err = r.move.Apply(r.db.Entries); err == nil {
		r.db.Bump(time.Now())
		r.etcd, err = r.db.Encode()
	}
	return err
}

func (c *creation) oldPlace() relocate.Place {
	saved := c.opt.From.Content
	p := relocate.Place{Subnets: saved.Subnets, APIHost: cluster.APIHost(saved.Cluster), CA: c.opt.From.Setup.Keys["ca.crt"]}
	p.Nodes = xslices.Map(saved.Nodes, func(n snapshotfmt.Node) relocate.Node { return relocate.Node{Node: n} })
	return p
}

func (c *creation) newPlace() relocate.Place {
	p := relocate.Place{Subnets: c.Facts.Subnets, APIHost: cluster.APIHost(c.Cfg.Name), CA: c.CA.CACertificate(), Pool: c.balancerAddrs()}
	for _, n := range c.Cfg.Nodes {
		node := relocate.Node{Node: snapshotfmt.Node{Name: n.Name, Role: n.Role, Addrs: c.Addrs[n.Name]}, Classes: c.Runs[n.Name].Classes()}
		node.Taints = xslices.Map(n.Taints, func(t clusterconfig.Taint) string { return t.Key })
		p.Nodes = append(p.Nodes, node)
	}
	return p
}

// withSavedFiles adds the snapshot's etcd data and encryption configuration to a control plane's
// files.
func (c *creation) withSavedFiles(files []nodespec.File) []nodespec.File {
	if !c.restores() {
		return files
	}
	if i := slices.IndexFunc(files, func(f nodespec.File) bool { return f.Path == kubeadm.EncryptionFile }); i >= 0 {
		files[i].Data = c.opt.From.Setup.Encryption
	}
	return append(files, nodespec.File{Path: kubeadm.EtcdSnapshotFile, Mode: 0o600, Data: c.restored.etcd})
}

// waitWorkloads waits until the pods that were Ready in the snapshot are Ready again and their
// Services route to them.
func (c *creation) waitWorkloads(ctx context.Context, step status.Step) error {
	saved := c.restored.move
	wasReady := func(p *corev1.Pod) bool { return saved.Ready.Has(p.UID) }
	if err := c.WaitWorkloads(ctx, step, provision.Workloads{Expected: wasReady, Serving: saved.Serving}); err != nil {
		return err
	}
	return c.WaitProxies(ctx)
}
