// Package clusterimages makes container images follow the changes of a cluster: a node keeps its
// images when its runtime is swapped, and every node gets the images that the cluster shares.
//
// The nodes themselves are the record of what was loaded, and the source of each copy. So the host
// need not have the images, and it does not matter which release or tool loaded them.
package clusterimages

import (
	"context"
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/addon"
	"github.com/kluster-project/kluster/internal/ops/load/runtimestore"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/provider"
)

// current returns the images that are not superseded.
func (c *Images) current(images []imagestream.Listed) []imagestream.Listed {
	return xslices.Filter(images, func(image imagestream.Listed) bool { return !isSuperseded(image, images, c.pinned) })
}

// isSuperseded reports whether an image has lost its tag to a newer build, and no pod asks for it.
func isSuperseded(image imagestream.Listed, all []imagestream.Listed, pinned sets.Set[string]) bool {
	tags := xslices.FlatMap(all, func(other imagestream.Listed) []string { return other.Tags })
	for _, name := range image.Digests {
		repository, digest, _ := strings.Cut(name, "@")
		isNewer := func(tag string) bool { return strings.HasPrefix(tag, repository+":") }
		if pinned.Has(digest) || !slices.ContainsFunc(tags, isNewer) {
			return false
		}
	}
	return len(image.Tags) == 0
}

// pinnedDigests returns the digests by which pods name their images.
func pinnedDigests(ctx context.Context, client kubernetes.Interface) (sets.Set[string], error) {
	pods, err := client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("listing pods: %w", err)
	}
	pinned := sets.New[string]()
	for _, pod := range pods.Items {
		for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
			if _, digest, isPinned := strings.Cut(c.Image, "@"); isPinned {
				pinned.Insert(digest)
			}
		}
	}
	return pinned, nil
}

// Images knows the images of a cluster for the duration of one command.
type Images struct {
	env    *cluster.Env
	packer *packer
	pinned sets.Set[string]
	shared builds
	// own holds the images that each node had, by node name.
	own map[string]builds
}

// Survey lists the loaded and pulled images of the running nodes. The cluster shares those that all
// of them have, and those of its add-ons.
func Survey(ctx context.Context, env *cluster.Env, client kubernetes.Interface, machines []cluster.Node) (*Images, error) {
	required, err := addon.Images(ctx, client)
	if err != nil {
		return nil, err
	}
	pinned, err := pinnedDigests(ctx, client)
	if err != nil {
		return nil, err
	}
	images := &Images{env: env, packer: newPacker(), pinned: pinned, own: map[string]builds{}}
	nodes := xslices.Filter(machines, func(n cluster.Node) bool {
		return !n.IsLoadBalancer() && n.State == provider.StateRunning
	})
	var listed []builds
	for _, l := range listAdded(ctx, nodes) {
		if l.err == nil {
			added := buildsOf(images.current(l.images), l.store)
			images.own[l.store.Node.Name] = added
			listed = append(listed, added)
		} else if ctx.Err() == nil { // a broken node must not prevent its replacement
			env.Reporter.Note("warning: ignoring the images of a node: %v", l.err)
		}
	}
	images.shared = sharedBy(listed, required)
	return images, context.Cause(ctx)
}

// sharedBy returns the names that all nodes have, and the required ones that any node has.
func sharedBy(nodes []builds, required []string) builds {
	shared := builds{}
	for name, candidates := range holdersOf(nodes) {
		if len(candidates) == len(nodes) || slices.Contains(required, name) {
			shared[name] = mostCommon(candidates)
		}
	}
	return shared
}

// AnyShared reports whether a new node needs images.
func (c *Images) AnyShared() bool { return len(c.shared) > 0 }

// Keep prepares to give a node's next runtime the images of its current one, which must still run.
func (c *Images) Keep(ctx context.Context, n cluster.Node, current, next cri.Runtime) error {
	source := runtimestore.Store{Node: n, Runtime: current}
	held, err := source.List(ctx)
	if err != nil {
		return err
	}
	stock, err := runtimestore.Store{Node: n, Runtime: next}.Stock(ctx)
	if err != nil {
		return err
	}
	c.own[n.Name] = buildsOf(c.current(runtimestore.Without(held.Images, stock.Preloads)), source)
	for _, b := range c.own[n.Name] {
		c.packer.open(ctx, b)
	}
	return context.Cause(ctx)
}
