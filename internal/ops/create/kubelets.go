package create

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/ops/imageparts"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	nodeimage "github.com/kluster-project/kluster/node-image"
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
	for _, n := range b.Cfg.Nodes {
		version := n.KubernetesVersion
		if version == "" || kubelets[version] != nil {
			continue
		}
		spec := nodeimages.Options{Kubernetes: version, Runtimes: []string{n.Runtime}}
		parts, err := nodeimages.OpenParts(ctx, b.Env, spec, []string{nodeimage.ProgramFolder(kubeletLayer)}, step)
		if err != nil {
			return kubelets, fmt.Errorf("getting kubelet %s: %w", version, withAlternative(err, version))
		}
		kubelets[version] = parts
	}
	return kubelets, nil
}

// startKubelets installs and starts the kubelet on nodes that use an older kubelet version.
func startKubelets(ctx context.Context, b *provision.Rendered, kubelets map[string]*nodeimages.Parts) error {
	return xslices.Parallel(ctx, slices.Collect(maps.Keys(kubelets)), func(ctx context.Context, version string) error {
		return startKubeletsOf(ctx, b, version, kubelets[version])
	})
}

func startKubeletsOf(ctx context.Context, b *provision.Rendered, version string, parts *nodeimages.Parts) error {
	var nodes []cluster.Node
	for _, n := range b.Cfg.Nodes {
		if n.KubernetesVersion == version {
			if err := b.Nodes[n.Name].WaitBooted(ctx); err != nil {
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
		install := agentapi.Install{Transaction: agentapi.UpgradeTransaction, Layers: imageparts.Dirs(parts)}
		if err := agentclient.Do(ctx, n, agentapi.StepInstall.With(install), agentapi.StepCommit.With(install.Transaction)); err != nil {
			return err
		}
		installed, err := imageparts.Manifest(ctx, n)
		if err != nil {
			return err
		}
		if err := imageparts.WriteManifest(ctx, n, imageparts.With(installed, parts.Manifest, isReplaced)); err != nil {
			return err
		}
		if err := b.StartKubelet(ctx, n); err != nil {
			return err
		}
	}
	return nil
}
