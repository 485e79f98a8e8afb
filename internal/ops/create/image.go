package create

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/kubeversion"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// preloaded holds the references of the preloaded images that this package uses.
type preloaded struct{ pause, busybox, provisioner string }

// ensureImage gives each node of the batch its image. It builds the image for the cluster's
// Kubernetes version if none exists.
func ensureImage(ctx context.Context, b *provision.Imaged, from *snapshotfmt.Snapshot, step status.Step) (preloaded, error) {
	refs, err := findImages(ctx, b.Env, b.Cfg, from, step)
	if err != nil {
		return preloaded{}, err
	}
	maps.Copy(b.Image, refs)
	for _, ref := range slices.Compact(slices.Sorted(maps.Values(b.Image))) {
		if err := nodeimages.Offer(ctx, b.Env, ref, step); err != nil {
			return preloaded{}, err
		}
	}
	return checkImages(ctx, b)
}

// NodeImages returns the image that Run would use for each node, by node name. It pulls or builds the
// default images if necessary.
func NodeImages(ctx context.Context, env *cluster.Env, config *clusterconfig.Cluster) (map[string]string, error) {
	if release, err := cache.UseCache(ctx, env.CacheDir); err == nil { // see Run
		defer release()
	}
	cfg := *config
	return findImages(ctx, env, &cfg, nil, status.Hidden(env.Reporter))
}

// findImages returns the image of each node.
func findImages(
	ctx context.Context, env *cluster.Env, cfg *clusterconfig.Cluster, from *snapshotfmt.Snapshot, step status.Step,
) (map[string]string, error) {
	refs := map[string]string{}
	for _, n := range cfg.Nodes {
		refs[n.Name] = cmp.Or(n.Image, cfg.Image)
	}

	for _, image := range defaultImages(cfg, from) {
		ref, err := nodeimages.Find(ctx, env, image.spec, cfg.ImageFrom, step)
		if err != nil {
			return nil, withAlternative(err, image.spec.Kubernetes)
		}
		for _, n := range image.nodes {
			refs[n.Name] = ref
		}
	}
	return refs, nil
}

// checkDefaultImages returns the errors of findImages that need neither a download nor a build.
func checkDefaultImages(ctx context.Context, b *provision.Batch, from *snapshotfmt.Snapshot) error {
	for _, image := range defaultImages(b.Cfg, from) {
		if err := nodeimages.Check(ctx, b.Env, image.spec, b.Cfg.ImageFrom); err != nil {
			return withAlternative(err, image.spec.Kubernetes)
		}

		for _, n := range image.nodes {
			if err := checkChosenRuntime(b, n); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkChosenRuntime compares the version that a node requests for its runtime with its kubelet's.
func checkChosenRuntime(b *provision.Batch, n clusterconfig.Node) error {
	chosen, err := n.Choice()
	if err != nil {
		return err
	}
	kubelet := cmp.Or(n.KubernetesVersion, b.Cfg.KubernetesVersion)
	noteSkew(b, n.Runtime, chosen.Versions, kubelet)
	return nodeimages.CheckChosen(b.Env, chosen, kubelet, b.Cfg.ImageFrom)
}

func noteSkew(b *provision.Batch, runtime string, versions cri.Versions, kubelet string) {
	if note := cri.SkewNote(runtime, versions, kubelet); note != "" && !slices.Contains(b.Notes, note) {
		b.Note(note)
	}
}

// defaultImage is a node image that kluster provides, with the nodes that use it.
type defaultImage struct {
	spec  nodeimages.Options
	nodes []clusterconfig.Node
}

// defaultImages returns the images of the nodes that name none. Nodes share one if they chose the same
// versions of their runtimes.
func defaultImages(cfg *clusterconfig.Cluster, from *snapshotfmt.Snapshot) []defaultImage {
	left := xslices.Filter(cfg.Nodes, func(n clusterconfig.Node) bool { return n.Image == "" && cfg.Image == "" })
	var images []defaultImage
	for len(left) > 0 {
		versions := left[0].Versions
		isSame := func(n clusterconfig.Node) bool { return maps.Equal(n.Versions, versions) }
		group := xslices.Filter(left, isSame)
		left = slices.DeleteFunc(left, isSame)

		images = append(images, defaultImage{nodes: group, spec: nodeimages.Options{
			Kubernetes:  cfg.KubernetesVersion,
			Runtimes:    xslices.Map(group, clusterconfig.Node.RuntimeText),
			Extra:       append(xslices.Map(group, clusterconfig.Node.OCIText), loadbalancer.Get(cfg.Networking.APIBalancer).Name),
			Conformance: from != nil && from.Content.Conformance,
		}})
	}
	return images
}

// withAlternative adds a version that kluster can also compile to the error of an unavailable one.
func withAlternative(err error, version string) error {
	catalog, catalogErr := nodeimage.LoadCatalog()
	if catalogErr != nil || !errors.Is(err, download.ErrUnavailable) || slices.Contains(catalog.Versions(), version) {
		return err
	}
	known := cmp.Or(kubeversion.NewestOfMinor(version, catalog.Versions()), catalog.Versions()[0])
	return failure.With(err, failure.Hint("or use Kubernetes %s; kluster get versions lists the others", known))
}

// checkImages checks that all node images exist and are compatible with this kluster. The first
// node's image determines the Kubernetes version and the preloaded images.
func checkImages(ctx context.Context, b *provision.Imaged) (preloaded, error) {
	var images preloaded
	for i, n := range b.Cfg.Nodes {
		ref := b.Image[n.Name]
		m, err := b.ReadImage(ctx, ref)
		if err != nil {
			return images, fmt.Errorf("node %s: image %q: %w", n.Name, ref, err)
		}
		b.Runs[n.Name], err = nodeimages.RunsOf(n, m)
		if err != nil {
			return images, unfitImageError(n, ref, err)
		}
		if err := checkImage(b.Cfg, n, ref, m); err != nil {
			return images, err
		}
		noteSkew(b.Batch, n.Runtime, nodeimages.VersionsOf(m), cmp.Or(n.KubernetesVersion, m.Kubernetes))
		if i > 0 {
			if err := clusterconfig.CheckSkew(m.Kubernetes, b.Cfg.KubernetesVersion); err != nil {
				return images, unfitImageError(n, ref, err)
			}
			continue
		}
		if err := adoptVersion(b.Cfg, ref, m); err != nil {
			return images, &cluster.InputError{Err: err}
		}
		images, err = findPreloaded(m)
		if err != nil {
			return images, fmt.Errorf("image %q: %w", ref, err)
		}
	}
	return images, nil
}

func unfitImageError(n clusterconfig.Node, ref string, err error) error {
	return &cluster.InputError{Err: fmt.Errorf("node %s: image %q: %w", n.Name, ref, err)}
}

func checkImage(cfg *clusterconfig.Cluster, n clusterconfig.Node, ref string, m nodespec.Manifest) error {
	if cfg.KubeadmDefaults && !m.KubeadmDefaults {
		return cluster.PreconditionError(fmt.Errorf("node image %q was built by a kluster release that does not support --kubeadm-defaults", ref),
			"build a current image: kluster build node-image --kubernetes-version %s", m.Kubernetes)
	}
	if err := nodeimages.CheckPatches(cfg.WithRuntimePatches(nodespec.Node{}, n), ref, m); err != nil {
		return err
	}
	if n.Role != nodespec.RoleControlPlane {
		return nil
	}
	if err := nodeimages.CheckControlPlane(cfg.Networking.APIBalancer, m); err != nil {
		return unfitImageError(n, ref, err)
	}
	return nil
}

// adoptVersion gives the cluster the Kubernetes version of its first node's image, which the load
// balancer uses too.
func adoptVersion(cfg *clusterconfig.Cluster, ref string, m nodespec.Manifest) error {
	if want := cfg.KubernetesVersion; want != "" && want != m.Kubernetes {
		return fmt.Errorf("image %q contains Kubernetes %s, not %s", ref, m.Kubernetes, want)
	}
	cfg.KubernetesVersion = m.Kubernetes
	if err := nodeimages.CheckBalancer(cfg.Networking.APIBalancer, m); err != nil {
		return fmt.Errorf("image %q: %w", ref, err)
	}
	if old := cfg.Lacking(); len(old) > 0 {
		return &clusterconfig.Invalid{Problems: old}
	}
	return nil
}

func findPreloaded(m nodespec.Manifest) (preloaded, error) {
	pause, pauseErr := nodeimages.Preloaded(m, "pause")
	busybox, busyboxErr := nodeimages.Preloaded(m, "busybox")
	provisioner, provisionerErr := nodeimages.Preloaded(m, "local-path-provisioner")
	return preloaded{pause: pause, busybox: busybox, provisioner: provisioner}, errors.Join(pauseErr, busyboxErr, provisionerErr)
}
