package clusterimages

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/load"
	"github.com/kluster-project/kluster/internal/ops/load/runtimestore"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
)

// Supply gives the running runtime of a node the shared images, and those that the node had in its
// last runtime. It warns of the images that cannot be copied, and returns their names. It may be
// called for several nodes at once.
func (c *Images) Supply(ctx context.Context, n cluster.Node, runtime cri.Runtime, step status.Step) ([]string, error) {
	wanted := c.wantedBy(n, runtime)
	if len(wanted) == 0 {
		return nil, nil
	}
	target := runtimestore.Store{Node: n, Runtime: runtime}
	held, err := target.List(ctx)
	if err != nil {
		return nil, err
	}
	var lost []string
	var originals []Image
	copies := &source{}
	for _, image := range missingImages(wanted, held, runtime) {
		if reason := c.obstacle(ctx, image, runtime); reason != nil && ctx.Err() == nil {
			step.Note("warning: cannot copy image %s to %s: %v", strings.Join(image.Names, ", "), n.Name, reason)
			lost = append(lost, image.Names...)
			continue
		}
		step.Detail(image.Names[0])
		if err := c.packer.addTo(ctx, copies, image); err != nil {
			return nil, fmt.Errorf("reading image %s: %w", image.Names[0], err)
		}
		originals = append(originals, image)
	}

	if len(copies.images) > 0 {
		if err := load.SendCopies(ctx, c.env, []cluster.Node{n}, runtime, copies, step); err != nil {
			return nil, err
		}
		if err := copyPullRecords(ctx, originals, copies.images, target); err != nil {
			return nil, err
		}
	}
	return lost, removeOutdated(ctx, target, held, lost)
}

// copyPullRecords limits each copy to the pods that may use its original. The kubelet would otherwise take it
// for a loaded image, which needs no pull secret.
func copyPullRecords(ctx context.Context, originals []Image, copies []*imagestream.Image, to runtimestore.Store) error {
	byNode := map[string][]runtimestore.PullRecord{}
	copied := map[string]runtimestore.PullRecord{}
	for i, image := range originals {
		records, isRead := byNode[image.store.Node.Name]
		if !isRead {
			var err error
			if records, err = image.store.PullRecords(ctx); err != nil {
				return err
			}
			byNode[image.store.Node.Name] = records
		}

		record, found := xslices.Find(records, func(r runtimestore.PullRecord) bool { return r.Describes(image.listed) })
		if found {
			copied[copies[i].ID.String()] = record
		}
	}
	return to.PutPullRecords(ctx, copied)
}

// SupplyAll calls Supply for nodes that keep their runtimes.
func (c *Images) SupplyAll(ctx context.Context, nodes []cluster.Node, step status.Step) error {
	return xslices.Parallel(ctx, nodes, func(ctx context.Context, n cluster.Node) error {
		runtime, err := n.Runtime(ctx)
		if err != nil {
			return err
		}
		_, err = c.Supply(ctx, n, runtime, step)
		return err
	})
}

// wantedBy returns the images that a node's runtime may lack. The node's own build of a name wins.
func (c *Images) wantedBy(n cluster.Node, runtime cri.Runtime) builds {
	wanted := maps.Clone(c.shared)
	for name, b := range c.own[n.Name] {
		if b.store.Runtime.Name == runtime.Name {
			delete(wanted, name)
		} else {
			wanted[name] = b
		}
	}
	return wanted
}

// missingImages returns the wanted images that a runtime does not have under all of their names.
func missingImages(wanted builds, held imagestream.Held, runtime cri.Runtime) []Image {
	var missing []Image
	for _, image := range wanted.images() {
		if tags := image.Tags(); len(tags) > 0 && !runtime.AcceptsDigestNames {
			image.Names = tags
		}
		// A digest always names the same content, even if a copy has another ID.
		isMissing := func(name string) bool { return held.Names[name] == "" || isTag(name) && held.Names[name] != image.id }
		if slices.ContainsFunc(image.Names, isMissing) {
			missing = append(missing, image)
		}
	}
	return missing
}

// obstacle returns the reason why an image cannot be copied, or nil.
func (c *Images) obstacle(ctx context.Context, image Image, to cri.Runtime) error {
	if !to.AcceptsDigestNames && len(image.Tags()) == 0 {
		return fmt.Errorf("it has no tag, and %s knows a digest only if it pulled the image", to.Name)
	}
	return c.packer.open(ctx, image.build).err
}

// removeOutdated removes the builds that a runtime still has under tags that could not be copied.
// Pods would otherwise run old code, and look healthy.
func removeOutdated(ctx context.Context, from runtimestore.Store, held imagestream.Held, lost []string) error {
	for _, image := range held.Images {
		tag, isOutdated := xslices.Find(image.Tags, func(tag string) bool { return slices.Contains(lost, tag) })
		if !isOutdated {
			continue
		}
		if err := from.Node.Run(ctx, "crictl", "rmi", tag); err != nil {
			return fmt.Errorf("removing an old build of %s: %w", tag, err)
		}
	}
	return nil
}
