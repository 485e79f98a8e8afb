package create

import (
	"context"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/store/etcddb"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

// blueprint holds all that the nodes' containers and files are made from. It does not change once
// the nodes start.
type blueprint struct {
	batch *provision.Rendered
	site  *site
	software
	from  *snapshotfmt.Snapshot // nil unless the cluster is restored
	saved relocated
}

// software is what nodes run besides their images' binaries.
type software struct {
	preloaded preloaded
	kubelets  map[string]*nodeimages.Parts // kubelets that are older than the cluster, by version
}

// newBlueprint renders the nodes' kubeadm files.
func newBlueprint(b *provision.Placed, site *site, from *snapshotfmt.Snapshot) (*blueprint, error) {
	nodes, err := renderKubeadm(b, site, from)
	if err != nil {
		return nil, err
	}
	batch := &provision.Rendered{Placed: b, CA: site.ca, Kubeadm: nodes, Devices: site.devices, Proxies: proxyEnv(b.Cfg, site.host)}
	return &blueprint{batch: batch, site: site, from: from}, nil
}

// prepareImages finds or builds the node images and any older kubelets.
func (c *creation) prepareImages(ctx context.Context, site *site) (*provision.Imaged, software, error) {
	b := provision.NewImaged(c.batch)
	var found software
	err := c.do(ctx, "node image", "Preparing the node image", func(ctx context.Context, step status.Step) (err error) {
		found.preloaded, err = ensureImage(ctx, b, c.opt.From, step)
		if err != nil || site.access.SeesFiles() {
			return err
		}
		// With a remote container engine, the provider needs an image to detect some host details.
		site.host, err = b.Provider.Host(ctx)
		return err
	})
	if err != nil || !hasOlderKubelets(b.Cfg) {
		return b, found, err
	}
	err = c.do(ctx, "older kubelets", "Preparing older kubelets", func(ctx context.Context, step status.Step) (err error) {
		found.kubelets, err = findKubelets(ctx, b.Batch, step)
		return err
	})
	for _, parts := range found.kubelets {
		c.undo.closeLater(parts.Close)
	}
	return b, found, err
}

// renderNodes generates all certificates and kubeadm files up front, so that no node has to wait for
// another. For a restore, it also rewrites the saved objects.
func (c *creation) renderNodes(ctx context.Context, b *provision.Placed, site *site, found software, savedEtcd *steps.Task[*etcddb.DB]) (*blueprint, error) {
	plan, err := steps.Get(ctx, b.Reporter, "certificates", "", func(context.Context, status.Step) (*blueprint, error) {
		return newBlueprint(b, site, c.opt.From)
	})
	if err != nil {
		return nil, err
	}
	plan.software = found
	if plan.from == nil {
		return plan, nil
	}
	db, err := savedEtcd.Wait()
	if err != nil {
		return nil, err
	}
	return plan, c.do(ctx, "saved objects", "", func(context.Context, status.Step) (err error) {
		plan.saved, err = relocateObjects(plan.batch, plan.from, db)
		return err
	})
}
