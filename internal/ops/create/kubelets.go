package create

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/ops/imageparts"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/kubeversion"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

// A worker can run an older kubelet than the rest of the cluster. It boots from the cluster's node
// image, to get the same preloaded images. Its kubelet binary is then replaced with one from an
// older node image.

// kubeletLayer is the node image layer that contains kubelet and kubectl.
const kubeletLayer = "kubelet"

func hasOlderKubelets(cfg *clusterconfig.Cluster) bool {
	return slices.ContainsFunc(cfg.Nodes, func(n clusterconfig.Node) bool { return n.KubernetesVersion != "" })
}

// findKubelets finds or builds a node image for each kubelet version older than the cluster's.
func findKubelets(ctx context.Context, b *provision.Batch, step status.Step) (map[string]*nodeimages.Parts, error) {
	kubelets := map[string]*nodeimages.Parts{}
	err := settleKubelets(b.Env, b.Cfg, func(version, runtime string) error {
		if kubelets[version] != nil {
			return nil
		}
		spec := nodeimages.Options{Kubernetes: version, Runtimes: []string{runtime}}
		parts, err := nodeimages.OpenParts(ctx, b.Env, spec, []string{nodeimage.ProgramFolder(kubeletLayer)}, step)
		if err == nil {
			kubelets[version] = parts
		}
		return err
	})
	return kubelets, err
}

// settleKubelets resolves each node's kubelet version and stores it in the node's configuration. It
// calls open() to fetch each kubelet whose version differs from the cluster's.
func settleKubelets(env *cluster.Env, cfg *clusterconfig.Cluster, open func(version, runtime string) error) error {
	used := map[string]string{}
	cfg.Nodes = slices.Clone(cfg.Nodes) // do not modify the caller's slice
	for i, n := range cfg.Nodes {
		asked := n.KubernetesVersion
		if _, done := used[asked]; !done && asked != "" {
			var err error
			if used[asked], err = settleKubelet(env, cfg, n, open); err != nil {
				return fmt.Errorf("getting kubelet %s: %w", asked, err)
			}
		}
		cfg.Nodes[i].KubernetesVersion = used[asked]
	}
	return nil
}

// settleKubelet returns a node's kubelet version, or "" if it is the cluster's version. If the
// requested version is unavailable, it may pick another patch release no newer than the cluster.
func settleKubelet(env *cluster.Env, cfg *clusterconfig.Cluster, n clusterconfig.Node, open func(version, runtime string) error) (string, error) {
	own, asked, substitute := cfg.KubernetesVersion, n.KubernetesVersion, cfg.Substitutes[n.KubernetesVersion]
	if semver.Compare(asked, own) > 0 {
		env.Reporter.Note("%s", kubeversion.Substitution(asked, own, "a kubelet must not be newer than the cluster"))
		return "", nil
	}
	if semver.Compare(substitute, own) > 0 {
		substitute = own
	}
	version, err := kubeversion.OrSubstitute(asked, substitute, env.Reporter.Note, func(version string) error {
		if version == own {
			return nil
		}
		return open(version, n.Runtime)
	})
	if version == own {
		return "", err
	}
	return version, err
}

// startKubelets installs and starts the kubelet on nodes that use an older kubelet version.
func startKubelets(ctx context.Context, b *provision.Rendered, kubelets map[string]*nodeimages.Parts) error {
	return xslices.Parallel(ctx, slices.Collect(maps.Keys(kubelets)), func(ctx context.Context, version string) error {
		return startKubeletsOf(ctx, b, version, kubelets[version])
	})
}

func startKubeletsOf(ctx context.Context, b *provision.Rendered, version string, parts *nodeimages.Parts) error {
	var nodes []provider.Node
	for _, n := range b.Cfg.Nodes {
		if n.KubernetesVersion == version {
			if err := innode.WaitBooted(ctx, b.Provider, b.Nodes[n.Name]); err != nil {
				return err
			}
			nodes = append(nodes, b.Nodes[n.Name])
		}
	}
	if err := imageparts.Unpack(ctx, b.Env, "kubelet "+version, parts, nodes...); err != nil {
		return err
	}
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return err
	}
	isReplaced := func(binary string) bool {
		comp := catalog.Component(binary)
		return comp != nil && comp.Layer == kubeletLayer
	}
	for _, n := range nodes {
		if err := imageparts.Replace(ctx, b.Env, n, parts); err != nil {
			return err
		}
		installed, err := imageparts.Manifest(ctx, b.Env, n)
		if err != nil {
			return err
		}
		if err := imageparts.Keep(ctx, b.Env, n, imageparts.With(installed, parts.Manifest, isReplaced)); err != nil {
			return err
		}
		if err := b.StartKubelet(ctx, n); err != nil {
			return err
		}
	}
	return nil
}
