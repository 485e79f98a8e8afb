package snapshots

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/images"
	"github.com/kluster-project/kluster/internal/cri"
	"github.com/kluster-project/kluster/internal/imageload"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/snapshot"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/provider"
)

// held is a container image, and a node that has it.
type held struct {
	imageload.Listed
	node    cluster.Member
	runtime cri.Runtime
}

// saveImages saves those that nodes have and their node image lacks, each from one node.
func (s *saving) saveImages(ctx context.Context, step status.Step) error {
	found := make([][]held, len(s.running))
	group, asking := errgroup.WithContext(ctx)
	for i, n := range s.running {
		group.Go(func() (err error) { found[i], err = s.addedImages(asking, n); return err })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	all, known := distinct(slices.Concat(found...), step), s.storedLayers()
	for i, img := range all {
		name := slices.Concat(img.Tags, img.Digests)[0]
		step.Detail(name)
		step.Progress(int64(i), int64(len(all)))
		saved, err := s.saveImage(ctx, img, known)
		if err != nil {
			return fmt.Errorf("saving %s from %s: %w", name, img.node.Name, err)
		}
		s.content.Images = append(s.content.Images, saved)
	}
	return nil
}

// addedImages are those of a node, by the names that its node image does not give them.
func (s *saving) addedImages(ctx context.Context, n cluster.Member) ([]held, error) {
	runtime, err := cri.Get(n.NodeConf.Runtime)
	if err != nil {
		return nil, err
	}
	var out strings.Builder
	if err := s.Provider.Exec(ctx, n.ID, provider.Command{Args: runtime.Holds, Stdout: &out}); err != nil {
		return nil, fmt.Errorf("asking %s which images it has: %w", n.Name, err)
	}
	has, err := imageload.ParseHeld(out.String())
	if err != nil {
		return nil, err
	}
	isPreloaded, err := s.preloadedOn(ctx, n, runtime)
	if err != nil {
		return nil, err
	}
	var all []held
	for _, img := range has.Images {
		tags := len(img.Tags)
		if img.Tags = slices.DeleteFunc(img.Tags, func(tag string) bool { return isPreloaded(tag, img.ID) }); len(img.Tags) < tags {
			img.Digests = nil
		}
		all = append(all, held{img, n, runtime})
	}
	return all, nil
}

// preloadedOn tells whether a new node would have an image by a name. Users may have loaded their own over it.
func (s *saving) preloadedOn(ctx context.Context, n cluster.Member, runtime cri.Runtime) (func(tag, id string) bool, error) {
	made, err := images.ManifestOf(provider.Image{Labels: n.Labels})
	if err != nil {
		return nil, err
	}
	brought, err := s.Brought(ctx, n.Node)
	if err != nil && !errors.Is(err, provider.ErrNotFound) {
		return nil, err
	}
	var ids strings.Builder
	err = s.RunScript(ctx, n.ID, runtime.ReadScript()+`[ ! -d "$image_store" ] || preloaded`, provider.Command{Stdout: &ids})
	return func(tag, id string) bool {
		named := func(r nodespec.ImageRecord) bool { return r.Ref == tag }
		if slices.ContainsFunc(made.Images, named) && ids.Len() > 0 {
			return strings.Contains(ids.String(), digest.Digest(id).Encoded())
		}
		return slices.ContainsFunc(brought.Images, named)
	}, err
}

// distinct gives each image once, with all its names, in a fixed order. A name stays with the first
// image that has it.
func distinct(all []held, step status.Step) []held {
	owners, byID := map[string]held{}, map[string]held{}
	for _, img := range all {
		taken := func(name string) bool {
			first, ok := owners[name]
			if !ok {
				owners[name] = img
			} else if first.ID != img.ID {
				step.Note("%s differs between nodes: that of %s is saved, not that of %s", name, first.node.Name, img.node.Name)
			}
			return ok
		}
		img.Tags = append(byID[img.ID].Tags, slices.DeleteFunc(img.Tags, taken)...)
		img.Digests = append(byID[img.ID].Digests, slices.DeleteFunc(img.Digests, taken)...)
		slices.Sort(img.Tags)
		slices.Sort(img.Digests)
		if len(img.Tags)+len(img.Digests) > 0 {
			byID[img.ID] = img
		}
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b held) int {
		return cmp.Or(slices.Compare(a.Tags, b.Tags), slices.Compare(a.Digests, b.Digests))
	})
}

// storedLayers are those that need not be read again, by their chain IDs in the saved clusters and in
// the restored ones.
func (s *saving) storedLayers() map[string]snapshot.Layer {
	known := map[string]snapshot.Layer{}
	if s.store == nil {
		return known
	}
	for _, c := range s.store.held {
		for _, img := range c.Images {
			chain := ""
			for _, l := range img.Layers {
				chain = imageload.Chain(chain, l.DiffID)
				known[l.Chain], known[chain] = l, l
			}
		}
	}
	return known
}
