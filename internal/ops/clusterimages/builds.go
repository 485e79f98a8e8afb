package clusterimages

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/load/runtimestore"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
)

// build is the image that a name refers to, and a store that has it.
type build struct {
	id    string
	store runtimestore.Store
	// listed describes the image in that store.
	listed imagestream.Listed
}

// Open finds the image's config and layers.
func (b build) Open(ctx context.Context) (*runtimestore.Image, error) { return b.store.Open(ctx, b.id) }

// Image is a build with its tags and digests.
type Image struct {
	build
	Names []string
}

func isTag(name string) bool { return !strings.Contains(name, "@") }

// Tags returns the names that are tags.
func (i Image) Tags() []string { return xslices.Filter(i.Names, isTag) }

// Digests returns the names that are digests.
func (i Image) Digests() []string { return slices.DeleteFunc(slices.Clone(i.Names), isTag) }

// builds maps fully qualified tags and digests to images.
type builds map[string]build

func buildsOf(images []imagestream.Listed, in runtimestore.Store) builds {
	all := builds{}
	for _, image := range images {
		for _, name := range image.Names() {
			all[name] = build{image.ID, in, image}
		}
	}
	return all
}

// images groups the names by image. Both are sorted by name.
func (all builds) images() []Image {
	var images []Image
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if i := slices.IndexFunc(images, func(image Image) bool { return image.id == all[name].id }); i >= 0 {
			images[i].Names = append(images[i].Names, name)
		} else {
			images = append(images, Image{all[name], []string{name}})
		}
	}
	return images
}

// Added returns the images that were loaded or pulled into any of the nodes. If the nodes disagree
// about a name, it goes to the build that a new node would get.
func Added(ctx context.Context, nodes []cluster.Node, to status.Reporter) ([]Image, error) {
	var found []builds
	for _, l := range listAdded(ctx, nodes) {
		if l.err != nil {
			return nil, l.err
		}
		found = append(found, buildsOf(l.images, l.store))
	}

	chosen := builds{}
	for name, candidates := range holdersOf(found) {
		chosen[name] = mostCommon(candidates)
		if slices.ContainsFunc(candidates, func(b build) bool { return b.id != chosen[name].id }) {
			to.Note("image %s differs between nodes: using the most common build, from %s", name, chosen[name].store.Node.Name)
		}
	}
	return chosen.images(), nil
}

// listing holds the images that were loaded or pulled into a node, or the reason why they are unknown.
type listing struct {
	store  runtimestore.Store
	images []imagestream.Listed
	err    error
}

func listAdded(ctx context.Context, nodes []cluster.Node) []listing {
	return xslices.ParallelMap(nodes, func(n cluster.Node) listing {
		runtime, err := n.Runtime(ctx)
		if err != nil {
			return listing{err: err}
		}
		store := runtimestore.Store{Node: n, Runtime: runtime}
		images, err := store.Added(ctx)
		return listing{store, images, err}
	})
}

// holdersOf returns, for each name, the builds of the nodes that have it.
func holdersOf(nodes []builds) map[string][]build {
	holders := map[string][]build{}
	for _, has := range nodes {
		for name, b := range has {
			holders[name] = append(holders[name], b)
		}
	}
	return holders
}

// mostCommon keeps a build that was loaded into one node from spreading. In a tie, the first node wins.
func mostCommon(candidates []build) build {
	counts := map[string]int{}
	for _, b := range candidates {
		counts[b.id]++
	}
	return slices.MaxFunc(candidates, func(a, b build) int { return counts[a.id] - counts[b.id] })
}
