package create

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/mod/semver"
	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/cluster/bring"
	"github.com/kluster-project/kluster/internal/cluster/images"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/kubeversion"
	"github.com/kluster-project/kluster/internal/status"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

// A worker with an older kubelet is made of the same image as the others, which has the container
// images of the cluster's version. Before its kubelet starts, it gets that of another image.

// kubeletLayer is that of a node image with the kubelet and kubectl.
const kubeletLayer = "kubelet"

func (c *creation) hasOlderKubelets() bool {
	for _, n := range c.Cfg.Nodes {
		if n.KubernetesVersion != "" {
			return true
		}
	}
	return false
}

// findKubelets finds or makes the node images that the older kubelets come from.
func (c *creation) findKubelets(ctx context.Context, step status.Step) error {
	c.kubelets = map[string]*images.Parts{}
	return c.settleKubelets(func(version, runtime string) error {
		spec := images.Options{Kubernetes: version, Runtimes: []string{runtime}}
		parts, err := images.New(c.Manager).OpenParts(ctx, spec, []string{nodeimage.ProgramFolder(kubeletLayer)}, step)
		if err == nil {
			c.kubelets[version] = parts
		}
		return err
	})
}

// settleKubelets calls open for each kubelet version that differs from the cluster's, and sets
// each node's version to the one that it gets.
func (c *creation) settleKubelets(open func(version, runtime string) error) error {
	used := map[string]string{}
	c.Cfg.Nodes = slices.Clone(c.Cfg.Nodes) // the caller's configuration shares them
	for i, n := range c.Cfg.Nodes {
		asked := n.KubernetesVersion
		if _, done := used[asked]; !done && asked != "" {
			var err error
			if used[asked], err = c.settleKubelet(n, open); err != nil {
				return fmt.Errorf("getting the kubelet %s: %w", asked, err)
			}
		}
		c.Cfg.Nodes[i].KubernetesVersion = used[asked]
	}
	return nil
}

// settleKubelet returns the version of a node's kubelet, or "" for the cluster's. Either version may
// have been substituted, and a kubelet must not be newer than the cluster.
func (c *creation) settleKubelet(n config.Node, open func(version, runtime string) error) (string, error) {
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

// startKubelets brings the older kubelets to their nodes, and starts them.
func (c *creation) startKubelets(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	for version, parts := range c.kubelets {
		group.Go(func() error { return c.startKubeletsOf(ctx, version, parts) })
	}
	return group.Wait()
}

func (c *creation) startKubeletsOf(ctx context.Context, version string, parts *images.Parts) error {
	var nodes []provider.Node
	for _, n := range c.Cfg.Nodes {
		if n.KubernetesVersion == version {
			if err := c.WaitBooted(ctx, c.Nodes[n.Name]); err != nil {
				return err
			}
			nodes = append(nodes, c.Nodes[n.Name])
		}
	}
	to := bring.New(c.Manager)
	if err := to.Unpack(ctx, "kubelet "+version, parts, nodes...); err != nil {
		return err
	}
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return err
	}
	isBrought := func(program string) bool {
		comp := catalog.Component(program)
		return comp != nil && comp.Layer == kubeletLayer
	}
	for _, n := range nodes {
		if err := to.Replace(ctx, n, parts); err != nil {
			return err
		}
		holds, err := to.Manifest(ctx, n)
		if err != nil {
			return err
		}
		if err := to.Keep(ctx, n, bring.With(holds, parts.Manifest, isBrought)); err != nil {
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
