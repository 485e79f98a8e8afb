package create

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

// Placeholders for node subnets that have not been chosen yet (RFC 5737 and RFC 3849).
var exampleV4, exampleV6 = netip.MustParsePrefix("192.0.2.0/24"), netip.MustParsePrefix("2001:db8::/64")

// rehearse rejects bad patches before anything is built or created. It does so by rendering the
// nodes' kubeadm and runtime configuration with placeholder addresses. It returns that blueprint, or
// nil if the Kubernetes version is not known yet.
func rehearse(ctx context.Context, b *provision.Batch, site *site, from *snapshotfmt.Snapshot) (_ *blueprint, err error) {
	cfg := *b.Cfg
	if cfg.KubernetesVersion == "" {
		img, _ := b.Provider.Image(ctx, cmp.Or(cfg.Nodes[0].Image, cfg.Image)) // a later step reports a missing image
		manifest, err := nodeimages.ManifestOf(img)
		if err != nil {
			return nil, nil //nolint:nilerr // see above
		}
		cfg.KubernetesVersion = manifest.Kubernetes
	}
	facts := cluster.Facts{Kubernetes: cfg.KubernetesVersion, APIBalancer: cfg.Networking.APIBalancer, Subnets: withFamilies(&cfg, exampleV4, exampleV6)}
	trial := provision.NewPlaced(provision.NewImaged(provision.New(b.Env, &cfg)), facts)
	assignAddrs(trial)
	plan, err := newBlueprint(trial, site, from)
	if err != nil {
		return nil, err
	}
	for _, n := range cfg.Nodes {
		if err := plan.renderRuntime(n); err != nil {
			return nil, &cluster.InputError{Err: fmt.Errorf("container runtime of node %s: %w", n.Name, err)}
		}
	}
	return plan, nil
}

// renderRuntime renders a node's container runtime config, to catch invalid patches before boot.
func (p *blueprint) renderRuntime(n clusterconfig.Node) error {
	conf := p.nodeConf(n)
	runtime, err := n.Choice()
	if err != nil || !runtime.Patchable.IsPatched(conf) {
		return err
	}
	merges, operations := runtime.Patchable.Of(conf)
	_, err = runtime.Configure(cri.Settings{
		CgroupDriver: cri.Systemd, OCI: []cri.OCI{runtime.OCI}, Untuned: p.batch.Cfg.KubeadmDefaults,
		// Use placeholder values so that the generated configuration has these keys. A patch may
		// need to replace them.
		PauseImage: "pause", BaseSpec: "spec.json",
		Patches: merges, JSONPatches: operations,
	})
	return err
}

// rehearseImages checks the node images that are at hand, and that the others can exist. It returns a note
// for each image that would be pulled.
func rehearseImages(ctx context.Context, b *provision.Batch, from *snapshotfmt.Snapshot) (unchecked []string, err error) {
	if err := checkSavedImage(ctx, b, from); err != nil {
		return nil, err
	}
	if err := checkDefaultImages(ctx, b, from); err != nil {
		return nil, err
	}

	imaged := provision.NewImaged(b)
	for _, n := range b.Cfg.Nodes {
		imaged.Image[n.Name] = cmp.Or(n.Image, b.Cfg.Image)
	}
	refs := slices.Compact(slices.Sorted(maps.Values(imaged.Image)))
	for _, ref := range refs {
		if nodeimages.WouldPull(ctx, b.Env, ref) {
			unchecked = append(unchecked, "would pull "+ref+", so its content was not checked")
		}
	}

	if slices.Contains(refs, "") || len(unchecked) > 0 || b.HostCluster() != nil {
		return unchecked, nil
	}
	_, err = checkImages(ctx, imaged)
	return nil, err
}

// rehearseFiles generates every node's files, to find errors without creating nodes. For a restore, it also
// checks the snapshot's etcd data.
func rehearseFiles(ctx context.Context, b *provision.Batch, site *site, from *snapshotfmt.Snapshot) error {
	plan, err := rehearse(ctx, b, site, from)
	if err != nil {
		return err
	}
	if plan == nil {
		return checkPatches(ctx, b, "")
	}
	if err := checkPatches(ctx, b, plan.batch.Cfg.KubernetesVersion); err != nil {
		return err
	}
	if err := checkGates(ctx, b, plan.batch.Kubeadm); err != nil {
		return err
	}
	if from != nil {
		db, err := readEtcd(ctx, from, b.CacheDir)
		if err != nil {
			return err
		}
		plan.saved, err = relocateObjects(plan.batch, from, db)
		if err != nil {
			return err
		}
	}
	for _, n := range plan.batch.Cfg.Nodes {
		if _, err := plan.nodeFiles(n); err != nil {
			return err
		}
	}
	return nil
}

// cgroupDriverKey matches the runtimes' options, and the kubelet's field and flag.
var cgroupDriverKey = regexp.MustCompile(`SystemdCgroup|native\.cgroupdriver|cgroup_manager|cgroupDriver|cgroup-driver`)

func patchesCgroupDriver(cfg *clusterconfig.Cluster) bool {
	patches := []clusterconfig.Patches{cfg.Patches}
	for _, n := range cfg.Nodes {
		patches = append(patches, n.Patches)
	}
	return cgroupDriverKey.Match(encode.JSON(patches))
}
