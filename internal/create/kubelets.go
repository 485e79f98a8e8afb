package create

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/nodeparts"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/kube/kubeversion"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

// A worker can run an older kubelet than the rest of the cluster. It boots from the cluster's node
// image, to get the same preloaded images. Its kubelet binary is then replaced with one from an
// older node image.

// kubeletLayer is the node image layer that contains kubelet and kubectl.
const kubeletLayer = "kubelet"

func (c *creation) hasOlderKubelets() bool {
	return slices.ContainsFunc(c.Cfg.Nodes, func(n clusterconfig.Node) bool { return n.KubernetesVersion != "" })
}

// findKubelets finds or builds a node image for each kubelet version older than the cluster's.
func (c *creation) findKubelets(ctx context.Context, step status.Step) error {
	c.kubelets = map[string]*nodeimages.Parts{}
	return c.settleKubelets(func(version, runtime string) error {
		spec := nodeimages.Options{Kubernetes: version, Runtimes: []string{runtime}}
		parts, err := nodeimages.OpenParts(ctx, c.Env, spec, []string{nodeimage.ProgramFolder(kubeletLayer)}, step)
		if err == nil {
			c.kubelets[version] = parts
		}
		return err
	})
}

// settleKubelets resolves each node's kubelet version and stores it in the node's configuration. It
// calls open() to fetch each kubelet whose version differs from the cluster's.
func (c *creation) settleKubelets(open func(version, runtime string) error) error {
	used := map[string]string{}
	c.Cfg.Nodes = slices.Clone(c.Cfg.Nodes) // do not modify the caller's slice
	for i, n := range c.Cfg.Nodes {
		asked := n.KubernetesVersion
		if _, done := used[asked]; !done && asked != "" {
			var err error
			if used[asked], err = c.settleKubelet(n, open); err != nil {
				return fmt.Errorf("getting kubelet %s: %w", asked, err)
			}
		}
		c.Cfg.Nodes[i].KubernetesVersion = used[asked]
	}
	return nil
}

// settleKubelet returns a node's kubelet version, or "" if it is the cluster's version. If the
// requested version is unavailable, it may pick another patch release no newer than the cluster.
func (c *creation) settleKubelet(n clusterconfig.Node, open func(version, runtime string) error) (string, error) {
	own, asked, substitute := c.Cfg.KubernetesVersion, n.KubernetesVersion, c.Cfg.Substitutes[n.KubernetesVersion]
	if semver.Compare(asked, own) > 0 {
		c.Reporter.Note("%s", kubeversion.Substitution(asked, own, "a kubelet must not be newer than the cluster"))
		return "", nil
	}
	if semver.Compare(substitute, own) > 0 {
		substitute = own
	}
	version, err := kubeversion.OrSubstitute(asked, substitute, c.Reporter.Note, func(version string) error {
		if version == own || c.kubelets[version] != nil {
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
func (c *creation) startKubelets(ctx context.Context) error {
	return xslices.Parallel(ctx, slices.Collect(maps.Keys(c.kubelets)), c.startKubeletsOf)
}

func (c *creation) startKubeletsOf(ctx context.Context, version string) error {
	var nodes []provider.Node
	for _, n := range c.Cfg.Nodes {
		if n.KubernetesVersion == version {
			if err := innode.WaitBooted(ctx, c.Provider, c.Nodes[n.Name]); err != nil {
				return err
			}
			nodes = append(nodes, c.Nodes[n.Name])
		}
	}
	parts := c.kubelets[version]
	if err := nodeparts.Unpack(ctx, c.Env, "kubelet "+version, parts, nodes...); err != nil {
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
		if err := nodeparts.Replace(ctx, c.Env, n, parts); err != nil {
			return err
		}
		holds, err := nodeparts.Manifest(ctx, c.Env, n)
		if err != nil {
			return err
		}
		if err := nodeparts.Keep(ctx, c.Env, n, nodeparts.With(holds, parts.Manifest, isReplaced)); err != nil {
			return err
		}
		if err := c.StartKubelet(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

func (c *creation) closeKubelets() {
	for _, parts := range c.kubelets {
		parts.Close()
	}
}
