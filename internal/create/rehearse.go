package create

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/kube/cri"
)

// Placeholders for node subnets that have not been chosen yet (RFC 5737 and RFC 3849).
var exampleV4, exampleV6 = netip.MustParsePrefix("192.0.2.0/24"), netip.MustParsePrefix("2001:db8::/64")

// rehearse rejects bad patches before anything is built or created. It does so by rendering the
// nodes' kubeadm and runtime configuration on a copy of c, with placeholder addresses. It returns
// that copy, or nil if the Kubernetes version is not known yet.
func (c *creation) rehearse(ctx context.Context) (*creation, error) {
	cfg := *c.Cfg
	if cfg.KubernetesVersion == "" {
		img, _ := c.Provider.Image(ctx, cmp.Or(cfg.Nodes[0].Image, cfg.Image)) // a later step reports a missing image
		manifest, err := nodeimages.ManifestOf(img)
		if err != nil {
			return nil, nil //nolint:nilerr // see above
		}
		cfg.KubernetesVersion = manifest.Kubernetes
	}
	r := &creation{Batch: provision.New(c.Env, &cfg), opt: c.opt, host: c.host, access: c.access, mirrors: c.mirrors, secrets: c.secrets}
	r.CA, r.Facts.Kubernetes, r.Facts.APIBalancer = c.CA, cfg.KubernetesVersion, cfg.Networking.APIBalancer
	r.Facts.Subnets = r.withFamilies(exampleV4, exampleV6)
	r.assignAddrs()
	if err := r.renderNodes(ctx); err != nil {
		return nil, err
	}
	for _, n := range cfg.Nodes {
		if err := r.renderRuntime(n); err != nil {
			return nil, &cluster.InputError{Err: fmt.Errorf("container runtime of node %s: %w", n.Name, err)}
		}
	}
	return r, nil
}

// renderRuntime renders a node's container runtime config, to catch invalid patches before boot.
func (c *creation) renderRuntime(n clusterconfig.Node) error {
	conf := c.nodeConf(n)
	runtime, err := cri.Get(n.Runtime)
	if err != nil || !runtime.TakesPatches || len(conf.RuntimePatches)+len(conf.RuntimeJSONPatches) == 0 {
		return err
	}
	oci, err := cri.GetOCI(n.OCIRuntime)
	if err != nil {
		return err
	}
	_, err = runtime.Configure(cri.Settings{
		CgroupVersion: c.host.CgroupVersion, OCI: []cri.OCI{oci}, Untuned: c.Cfg.KubeadmDefaults,
		// Use placeholder values so that the generated configuration has these keys. A patch may
		// need to replace them.
		PauseImage: "pause", BaseSpec: "spec.json",
		Patches: conf.RuntimePatches, JSONPatches: conf.RuntimeJSONPatches,
	})
	return err
}

// rehearseFiles generates every node's files as a dry run, to find errors without creating nodes.
// It also checks the configured node images and, for a restore, the snapshot's etcd data.
func (c *creation) rehearseFiles(ctx context.Context) error {
	c.forgetSavedImage(ctx)
	for _, n := range c.Cfg.Nodes {
		c.Image[n.Name] = cmp.Or(n.Image, c.Cfg.Image)
	}
	if named := !slices.Contains(slices.Collect(maps.Values(c.Image)), ""); named && c.HostCluster() == nil {
		if err := c.checkImages(ctx); err != nil {
			return err
		}
	}
	r, err := c.rehearse(ctx)
	if r == nil {
		return err
	}
	if r.restores() {
		if err := r.readEtcd(ctx); err != nil {
			return err
		}
		if err := r.relocateObjects(ctx); err != nil {
			return err
		}
	}
	for _, n := range r.Cfg.Nodes {
		if _, err := r.nodeFiles(n); err != nil {
			return err
		}
	}
	return nil
}
