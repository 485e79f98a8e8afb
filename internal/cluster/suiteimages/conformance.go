package suiteimages

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/images"
	"github.com/kluster-project/kluster/internal/cluster/load"
	"github.com/kluster-project/kluster/internal/cluster/registry"
	"github.com/kluster-project/kluster/internal/imageload"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

// PrepareConformance puts the images of conformance tests, and a registry for those
// that tests pull, into a cluster.
func (m *Manager) PrepareConformance(ctx context.Context, cluster string) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return m.loadConformance(ctx, cluster) })
	g.Go(func() error { return registry.New(m.Manager).EnsureRegistry(ctx, cluster) })
	return g.Wait()
}

// HeldImage is a container image that a node's runtime holds.
type HeldImage struct {
	ID   string   `json:"id"` // the digest of its configuration, "sha256:..."
	Refs []string `json:"repoTags"`
}

// conformance is what a cluster's nodes hold beside what conformance tests want.
type conformance struct {
	nodes  []provider.Node
	facts  cluster.Facts
	wanted []nodeimage.ConformanceImage
	held   map[string][]HeldImage // by the name of each running node
}

func (m *Manager) conformanceOf(ctx context.Context, cluster string) (c conformance, err error) {
	if c.nodes, c.facts, err = m.MachinesOf(ctx, cluster); err != nil {
		return c, err
	}
	if c.wanted, err = nodeimage.ConformanceImages(c.facts.Kubernetes); err != nil {
		return c, err
	}
	c.held, err = m.HeldImages(ctx, c.nodes)
	return c, err
}

// HeldImages lists what the runtime of each running node holds, by the node's name.
func (m *Manager) HeldImages(ctx context.Context, nodes []provider.Node) (map[string][]HeldImage, error) {
	var mu sync.Mutex
	held := map[string][]HeldImage{}
	g, ctx := errgroup.WithContext(ctx)
	for _, n := range nodes {
		if !cluster.RunsContainers(n) {
			continue
		}
		g.Go(func() error {
			runtime, err := m.RuntimeOf(ctx, n)
			if err != nil {
				return err
			}
			var out strings.Builder
			args := append(slices.Clone(runtime.Debug), "images", "--output", "json")
			if err := m.Provider.Exec(ctx, n.ID, provider.Command{Args: args, Stdout: &out}); err != nil {
				return fmt.Errorf("listing the images of %s: %w", n.Name, err)
			}
			list, err := parseImages(out.String())
			if err != nil {
				return fmt.Errorf("listing the images of %s: %w", n.Name, err)
			}
			mu.Lock()
			defer mu.Unlock()
			held[n.Name] = list
			return nil
		})
	}
	return held, g.Wait()
}

// parseImages reads what "crictl images" prints.
func parseImages(text string) ([]HeldImage, error) {
	var list struct {
		Images []HeldImage `json:"images"`
	}
	if err := json.Unmarshal([]byte(text), &list); err != nil {
		return nil, fmt.Errorf("reading crictl's list of images: %w", err)
	}
	return list.Images, nil
}

// loadConformance brings the images of Kubernetes' conformance tests into those
// running nodes of a cluster that lack some. Node images that were built with them
// have all.
func (m *Manager) loadConformance(ctx context.Context, cluster string) error {
	c, err := m.conformanceOf(ctx, cluster)
	if err != nil {
		return err
	}
	var refs []string
	for _, img := range c.wanted {
		refs = append(refs, img.Ref)
	}
	lacking := LackingImages(refs, c.held)
	if len(lacking) == 0 {
		return nil
	}
	step := m.Reporter.Step("conformance images", 0)
	err = m.bring(ctx, c.nodes, c.facts, lacking, step)
	step.End(err)
	return err
}

// Placed is a conformance image as nodes of a cluster hold it.
type Placed struct {
	Ref string
	ID  string // the digest of its configuration, "sha256:..."
	// StandIn says how it differs from upstream's.
	StandIn string
	// Upstream is the digest that upstream published it under, if it is upstream's image.
	Upstream string
}

// ConformanceImages lists the conformance images that the running nodes of a cluster
// hold: one that nodes hold with several IDs several times.
func (m *Manager) ConformanceImages(ctx context.Context, cluster string) ([]Placed, error) {
	c, err := m.conformanceOf(ctx, cluster)
	if err != nil {
		return nil, err
	}
	placed := placedImages(c.wanted, c.held)
	known, err := m.recordsOf(ctx, c, placed)
	markUpstream(placed, known)
	return placed, err
}

// recordsOf describes placed images: by the manifests of node images, or else by the archive that
// they were loaded from.
func (m *Manager) recordsOf(ctx context.Context, c conformance, placed []Placed) ([]nodespec.ImageRecord, error) {
	var known []nodespec.ImageRecord
	for _, n := range c.nodes {
		if manifest, err := images.ManifestOf(provider.Image{Labels: n.Labels}); err == nil {
			known = append(known, manifest.Images...)
		}
	}
	var loaded []string
	for _, img := range placed {
		if !slices.Contains(loaded, img.Ref) && !slices.ContainsFunc(known, func(r nodespec.ImageRecord) bool { return r.Ref == img.Ref }) {
			loaded = append(loaded, img.Ref)
		}
	}
	if len(loaded) == 0 {
		return known, nil
	}
	release, err := cache.UseCache(ctx, m.CacheDir)
	if err != nil {
		return nil, err
	}
	defer release()
	archive, err := images.New(m.Manager).BuildArchive(ctx, c.facts.Kubernetes, loaded, status.Discard)
	if err != nil {
		return nil, err
	}
	return append(known, archive.Images()...), nil
}

// markUpstream marks the images whose ID is that of an image pulled from upstream.
func markUpstream(placed []Placed, known []nodespec.ImageRecord) {
	for i, img := range placed {
		for _, r := range known {
			if r.Ref == img.Ref && r.Upstream != "" && r.ID == "sha256:"+strings.TrimPrefix(img.ID, "sha256:") { // CRI-O omits the algorithm
				placed[i].StandIn, placed[i].Upstream = "", r.Upstream
			}
		}
	}
}

func placedImages(wanted []nodeimage.ConformanceImage, held map[string][]HeldImage) []Placed {
	var placed []Placed
	for _, want := range wanted {
		for _, node := range slices.Sorted(maps.Keys(held)) {
			i := slices.IndexFunc(held[node], func(img HeldImage) bool { return img.is(want.Ref) })
			if i < 0 {
				continue
			}
			img := Placed{Ref: want.Ref, ID: held[node][i].ID, StandIn: want.StandIn}
			if !slices.Contains(placed, img) {
				placed = append(placed, img)
			}
		}
	}
	return placed
}

// LackingImages are the wanted images that nodes do not hold, by the node's name.
func LackingImages(wanted []string, held map[string][]HeldImage) map[string][]string {
	lacking := map[string][]string{}
	for node, images := range held {
		for _, want := range wanted {
			if !slices.ContainsFunc(images, func(img HeldImage) bool { return img.is(want) }) {
				lacking[node] = append(lacking[node], want)
			}
		}
	}
	return lacking
}

// is reports whether an image has a name. Docker Engine leaves the registry out where it
// is its own.
func (img HeldImage) is(name string) bool {
	return slices.ContainsFunc(img.Refs, func(ref string) bool {
		whole, err := imageload.WholeName(ref)
		return ref == name || err == nil && whole == name
	})
}

// bring builds the images that some node lacks, and sends them to every node that
// lacks one.
func (m *Manager) bring(ctx context.Context, nodes []provider.Node, f cluster.Facts, lacking map[string][]string, step status.Step) error {
	release, err := cache.UseCache(ctx, m.CacheDir)
	if err != nil {
		return err
	}
	defer release()
	images, err := images.New(m.Manager).BuildArchive(ctx, f.Kubernetes, AnyLacks(lacking), step)
	if err != nil {
		return err
	}
	src, err := images.Source(ctx)
	if err != nil {
		return err
	}
	return load.New(m.Manager).Send(ctx, LackingNodes(nodes, lacking), src, false, step)
}

// AnyLacks are the images that some node lacks, each once.
func AnyLacks(lacking map[string][]string) []string {
	var refs []string
	for _, names := range lacking {
		refs = append(refs, names...)
	}
	slices.Sort(refs)
	return slices.Compact(refs)
}

// LackingNodes are the nodes that lack some image.
func LackingNodes(nodes []provider.Node, lacking map[string][]string) []provider.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n provider.Node) bool { return len(lacking[n.Name]) == 0 })
}
