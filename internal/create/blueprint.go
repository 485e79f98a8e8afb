package create

import (
	"context"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/snapshot/etcddb"
	"github.com/kluster-project/kluster/internal/snapshot/snapshotfmt"
)

// blueprint holds all that the nodes' containers and files are made from. It does not change once
// the nodes start.
type blueprint struct {
	batch     *provision.Batch
	site      *site
	preloaded preloaded
	kubelets  map[string]*nodeimages.Parts // kubelets that are older than the cluster, by version
	from      *snapshotfmt.Snapshot        // nil unless the cluster is restored
	saved     relocated
}

// prepareImages finds or builds the node images and any older kubelets.
func (c *creation) prepareImages(ctx context.Context, site *site) (*blueprint, error) {
	b := c.batch
	plan := &blueprint{batch: b, site: site, from: c.opt.From, kubelets: map[string]*nodeimages.Parts{}}
	err := c.do(ctx, "node image", "Preparing the node image", func(ctx context.Context, step status.Step) (err error) {
		plan.preloaded, err = ensureImage(ctx, b, c.opt.From, step)
		if err != nil || site.access.SeesFiles() {
			return err
		}
		// With a remote container engine, the provider needs an image to detect some host details.
		site.host, err = b.Provider.Host(ctx)
		return err
	})
	if err != nil || !hasOlderKubelets(b.Cfg) {
		return plan, err
	}
	err = c.do(ctx, "older kubelets", "Preparing older kubelets", func(ctx context.Context, step status.Step) (err error) {
		plan.kubelets, err = findKubelets(ctx, b, step)
		return err
	})
	for _, parts := range plan.kubelets {
		c.undo.closeLater(parts.Close)
	}
	return plan, err
}

// renderNodes generates all certificates and kubeadm files up front, so that no node has to wait for
// another. For a restore, it also rewrites the saved objects.
func (c *creation) renderNodes(ctx context.Context, plan *blueprint, savedEtcd *steps.Task[*etcddb.DB]) error {
	b := c.batch
	err := c.do(ctx, "certificates", "", func(context.Context, status.Step) (err error) {
		b.Kubeadm, err = renderKubeadm(b, plan.site, plan.from)
		return err
	})
	if err != nil || plan.from == nil {
		return err
	}
	db, err := savedEtcd.Wait()
	if err != nil {
		return err
	}
	return c.do(ctx, "saved objects", "", func(context.Context, status.Step) (err error) {
		plan.saved, err = relocateObjects(b, plan.from, db)
		return err
	})
}
