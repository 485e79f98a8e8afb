package upgrade

import (
	"context"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/clusterimages"
	"github.com/kluster-project/kluster/internal/ops/imageparts"
	"github.com/kluster-project/kluster/internal/ops/load"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// parts holds the binaries and images of a Kubernetes version.
type parts struct {
	env      *cluster.Env
	catalog  *nodeimage.Catalog
	binaries *nodeimages.Parts
	images   archive
	release  func()
}

// collectParts finds or builds the binaries and images of the target version, for the container
// runtime of the given node.
func collectParts(ctx context.Context, env *cluster.Env, opt Options, like *node) (p *parts, err error) {
	step := env.Reporter.Step("Preparing Kubernetes "+opt.To, 0)
	defer func() { step.End(err) }()
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return nil, err
	}
	runtime, err := like.drain.Node.Runtime(ctx)
	if err != nil {
		return nil, err
	}
	p = &parts{env: env, catalog: catalog}
	if p.release, err = cache.UseCache(ctx, env.CacheDir); err != nil {
		return nil, err
	}
	spec := nodeimages.Options{Kubernetes: opt.To, Runtimes: []string{runtime.Name}}
	if p.binaries, err = nodeimages.OpenParts(ctx, env, spec, catalog.KubernetesFolders(), step); err != nil {
		p.release()
		return nil, err
	}
	p.images = opt.images
	if p.images != nil {
		return p, nil
	}
	if p.images, err = nodeimages.PreloadedArchive(ctx, env, p.binaries.Manifest, step); err != nil {
		p.close()
	}
	return p, err
}

func (p *parts) close() {
	p.binaries.Close()
	p.release()
}

// distribute copies the new binaries and images to the nodes to upgrade, without affecting pods.
func (p *parts) distribute(ctx context.Context, nodes []*node) error {
	var to []cluster.Node
	for _, n := range nodes {
		if n.due() {
			n.parts, to = p, append(to, n.drain.Node)
		}
	}
	limit := time.Duration(len(to)) * nodes[0].opt.Timeout
	ctx, cancel := context.WithTimeoutCause(ctx, limit, cluster.ChangeTimeoutError(limit))
	defer cancel()
	if err := imageparts.Unpack(ctx, p.env, "Kubernetes "+nodes[0].opt.To, p.binaries, to...); err != nil {
		return err
	}
	source, err := p.images.Source(ctx)
	if err != nil {
		return err
	}
	if err := supplyImages(ctx, nodes[0].drain); err != nil {
		return err
	}
	return load.Send(ctx, p.env, to, source, false, p.env.Reporter)
}

// supplyImages gives every node the cluster's images, because drained pods can move to any of them.
func supplyImages(ctx context.Context, first *drain.Drain) error {
	images, err := clusterimages.Survey(ctx, first.Env, first.Client, first.Nodes())
	if err != nil || !images.AnyShared() {
		return err
	}
	step := first.Reporter.Step("Copying images", 0)
	err = images.SupplyAll(ctx, first.Nodes(), step)
	step.End(err)
	return err
}

// addTo adds the new binaries and images to a node's list of installed components.
func (p *parts) addTo(installed nodespec.Manifest) nodespec.Manifest {
	installed = imageparts.With(installed, p.binaries.Manifest, p.includes)
	installed.Kubernetes = p.binaries.Manifest.Kubernetes
	installed.Images = slices.Clone(installed.Images)
	for _, img := range p.images.Images() {
		if !slices.ContainsFunc(installed.Images, func(o nodespec.ImageRecord) bool { return o.Ref == img.Ref }) {
			installed.Images = append(installed.Images, img)
		}
	}
	return installed
}

func (p *parts) includes(name string) bool {
	c := p.catalog.Component(name)
	return c != nil && (c.Target == "" || slices.Contains(p.catalog.KubernetesFolders(), nodeimage.ProgramFolder(c.Layer)))
}

// archive is the subset of build.Archive that an upgrade uses.
type archive interface {
	Source(ctx context.Context) (imagestream.Source, error)
	Images() []nodespec.ImageRecord
}
