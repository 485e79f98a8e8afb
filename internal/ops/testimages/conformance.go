// Package testimages loads the container images that test suites need into clusters.
package testimages

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/load"
	"github.com/kluster-project/kluster/internal/ops/registry"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

// PrepareConformance loads the conformance images into a cluster and starts a registry for the
// images that tests pull. It leaves out the unused images, which are named without registry or tag.
func PrepareConformance(ctx context.Context, env *cluster.Env, cluster string, unused []string) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error {
		c, err := conformanceOf(ctx, env, cluster)
		if err != nil {
			return err
		}
		c.wanted = withoutNames(c.wanted, unused)
		return c.load(ctx, env, "Loading conformance images")
	})
	g.Go(func() error { return registry.EnsureRegistry(ctx, env, cluster) })
	return g.Wait()
}

func withoutNames(images []nodeimage.ConformanceImage, names []string) []nodeimage.ConformanceImage {
	var kept []nodeimage.ConformanceImage
	for _, image := range images {
		name, _, _ := strings.Cut(path.Base(image.Ref), ":")
		if !slices.Contains(names, name) {
			kept = append(kept, image)
		}
	}
	return kept
}

// conformance holds two sets of images: those the conformance tests need, and those on the nodes.
type conformance struct {
	nodes  []cluster.Node
	facts  cluster.Facts
	wanted []nodeimage.ConformanceImage
	held   map[string][]imagestream.Listed // keyed by node name; running nodes only
}

func conformanceOf(ctx context.Context, env *cluster.Env, clusterName string) (c conformance, err error) {
	if c, err = inspect(ctx, env, clusterName); err != nil {
		return c, err
	}
	c.wanted, err = nodeimage.ConformanceImages(c.facts.Kubernetes)
	return c, err
}

// ImagesOnNodes returns the images on each running node, keyed by node name.
func ImagesOnNodes(ctx context.Context, nodes []cluster.Node) (map[string][]imagestream.Listed, error) {
	var mu sync.Mutex
	held := map[string][]imagestream.Listed{}
	err := xslices.Parallel(ctx, xslices.Filter(nodes, cluster.Node.RunsContainers), func(ctx context.Context, n cluster.Node) error {
		runtime, err := n.Runtime(ctx)
		if err != nil {
			return err
		}
		var out strings.Builder
		args := append(slices.Clone(runtime.CrictlCommand), "images", "--output", "json")
		if err := n.Exec(ctx, provider.Command{Args: args, Stdout: &out}); err != nil {
			return fmt.Errorf("listing images on node %s: %w", n.Name, err)
		}
		list, err := imagestream.ParseImages(out.String())
		if err != nil {
			return fmt.Errorf("listing images on node %s: %w", n.Name, err)
		}
		mu.Lock()
		defer mu.Unlock()
		held[n.Name] = list
		return nil
	})
	return held, err
}

// load loads the wanted images that the running nodes lack, or have only as copies. Node images built
// for conformance already include the conformance images.
func (c conformance) load(ctx context.Context, env *cluster.Env, title string) error {
	refs := xslices.Map(c.wanted, func(img nodeimage.ConformanceImage) string { return img.Ref })
	lacking, err := copiedImages(ctx, env, c)
	if err != nil {
		return err
	}
	for node, missing := range MissingImages(refs, c.held) {
		lacking[node] = append(lacking[node], missing...)
	}
	if len(lacking) == 0 {
		return nil
	}
	step := env.Reporter.Step(title, 0)
	err = provideImages(ctx, env, c.nodes, c.facts, lacking, step)
	step.End(err)
	return err
}

// Placed describes a test image that is present on a cluster's nodes.
type Placed struct {
	Ref string
	ID  string // config digest, "sha256:..."
	// StandIn describes how kluster's build of the image differs from the upstream image, if at all.
	StandIn string
	// Upstream is the image's digest in its upstream registry, if it was pulled from there.
	Upstream string
}

// ConformanceImages lists the conformance images on a cluster's running nodes. An image with
// different IDs on different nodes is listed once per ID.
func ConformanceImages(ctx context.Context, env *cluster.Env, cluster string) ([]Placed, error) {
	c, err := conformanceOf(ctx, env, cluster)
	if err != nil {
		return nil, err
	}
	return c.placed(ctx, env)
}

func (c conformance) placed(ctx context.Context, env *cluster.Env) ([]Placed, error) {
	placed := placedImages(c.wanted, c.held)
	known, err := recordsOf(ctx, env, c, placed)
	markUpstream(placed, known)
	return placed, err
}

// preloaded returns the records of the images in the nodes' node images.
func (c conformance) preloaded() []nodespec.ImageRecord {
	var records []nodespec.ImageRecord
	for _, n := range c.nodes {
		if manifest, err := nodeimages.ManifestOf(provider.Image{Labels: n.Labels}); err == nil {
			records = append(records, manifest.Images...)
		}
	}
	return records
}

// recordsOf returns metadata, such as upstream digests, for the given images. It comes from the
// node image's manifest for preloaded images, and from the image archive for the others.
func recordsOf(ctx context.Context, env *cluster.Env, c conformance, placed []Placed) ([]nodespec.ImageRecord, error) {
	known := c.preloaded()
	loaded := notPreloaded(placed, known)
	if len(loaded) == 0 {
		return known, nil
	}
	release, err := cache.UseCache(ctx, env.CacheDir)
	if err != nil {
		return nil, err
	}
	defer release()
	archive, err := nodeimages.BuildArchive(ctx, env, c.facts.Kubernetes, loaded, status.Discard)
	if err != nil {
		return nil, err
	}
	return append(known, archive.Images()...), nil
}

// notPreloaded returns the images that the node image's records do not describe. That includes an
// image that a spec pulled again: preloading changes the ID of an image whose layers delete files.
func notPreloaded(placed []Placed, preloaded []nodespec.ImageRecord) []string {
	var refs []string
	for _, img := range placed {
		describes := func(r nodespec.ImageRecord) bool { return r.Ref == img.Ref && (r.Upstream == "" || img.ID == r.ID) }
		if !slices.ContainsFunc(preloaded, describes) {
			refs = append(refs, img.Ref)
		}
	}
	return xslices.Distinct(refs)
}

// markUpstream fills in the Upstream digest of images that were pulled rather than built locally.
func markUpstream(placed []Placed, known []nodespec.ImageRecord) {
	for i, img := range placed {
		for _, r := range known {
			if r.Ref == img.Ref && r.Upstream != "" && img.ID == r.ID {
				placed[i].StandIn, placed[i].Upstream = "", r.Upstream
			}
		}
	}
}

func placedImages(wanted []nodeimage.ConformanceImage, held map[string][]imagestream.Listed) []Placed {
	var placed []Placed
	for _, want := range wanted {
		for _, node := range slices.Sorted(maps.Keys(held)) {
			if i := slices.IndexFunc(held[node], tagged(want.Ref)); i >= 0 {
				placed = append(placed, Placed{Ref: want.Ref, ID: held[node][i].ID, StandIn: want.StandIn})
			}
		}
	}
	return xslices.Distinct(placed)
}

// MissingImages returns the wanted images that are missing from each node, keyed by node name.
func MissingImages(wanted []string, held map[string][]imagestream.Listed) map[string][]string {
	lacking := map[string][]string{}
	for node, images := range held {
		for _, want := range wanted {
			if !slices.ContainsFunc(images, tagged(want)) {
				lacking[node] = append(lacking[node], want)
			}
		}
	}
	return lacking
}

// tagged returns a function that reports whether an image has a tag.
func tagged(tag string) func(imagestream.Listed) bool {
	qualified, _ := imagestream.QualifiedName(tag) // no image has an invalid tag
	return func(img imagestream.Listed) bool { return slices.Contains(img.Tags, qualified) }
}

// provideImages builds an archive of the missing images and loads it into each node that lacks at
// least one of them.
func provideImages(ctx context.Context, env *cluster.Env, nodes []cluster.Node, f cluster.Facts, lacking map[string][]string, step status.Step) error {
	release, err := cache.UseCache(ctx, env.CacheDir)
	if err != nil {
		return err
	}
	defer release()
	images, err := nodeimages.BuildArchive(ctx, env, f.Kubernetes, MissingAnywhere(lacking), step)
	if err != nil {
		return err
	}
	src, err := images.Source(ctx)
	if err != nil {
		return err
	}
	return load.Send(ctx, env, NodesMissingImages(nodes, lacking), src, false, step)
}

// MissingAnywhere returns the images that are missing from at least one node, sorted and deduplicated.
func MissingAnywhere(lacking map[string][]string) []string {
	refs := slices.Concat(slices.Collect(maps.Values(lacking))...)
	slices.Sort(refs)
	return slices.Compact(refs)
}

// NodesMissingImages returns the nodes that are missing at least one image.
func NodesMissingImages(nodes []cluster.Node, lacking map[string][]string) []cluster.Node {
	return xslices.Filter(nodes, func(n cluster.Node) bool { return len(lacking[n.Name]) > 0 })
}

// inspect finds the images that a cluster's nodes have.
func inspect(ctx context.Context, env *cluster.Env, name string) (conformance, error) {
	c, err := cluster.Open(ctx, env, name)
	if err != nil {
		return conformance{}, err
	}
	facts, err := c.Facts(ctx)
	if err != nil {
		return conformance{}, err
	}
	held, err := ImagesOnNodes(ctx, c.Machines)
	return conformance{nodes: c.Machines, facts: facts, held: held}, err
}
