package cleanup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/imagevolume"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/logs"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/registryserver"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

// PruneOptions configures Prune.
type PruneOptions struct {
	// Unused is how long an item must go unused before it is removed. Zero removes everything that
	// no cluster uses, even up-to-date node images and the contents of offline bundles.
	Unused time.Duration
	DryRun bool // only report what would be removed
}

// Values of PrunedItem.Kind.
const (
	PrunedImage    = "node image"
	PrunedBuild    = "left of a build"
	PrunedUnpacked = "unpacked images of a snapshot"
	PrunedCache    = "cache"
	PrunedLeft     = "temporary"
	PrunedFailure  = "logs of a failed create"
)

// PrunedItem is an item that was removed, or would be in a dry run.
type PrunedItem struct {
	Kind  string `json:"kind"`
	Name  string `json:"name"`
	Bytes int64  `json:"bytes"` // total size, including data shared with other items
}

// Pruned is the result of Prune.
type Pruned struct {
	Items  []PrunedItem `json:"items"`
	DryRun bool         `json:"dryRun"`
	// CacheBytes is the space freed in the cache. The space freed in the container engine is not
	// known in advance, because images share layers.
	CacheBytes int64 `json:"cacheBytes"`
}

// Prune removes outdated node images, leftovers of killed builds, cached build outputs and the logs
// of failed cluster creations. On error, the result lists the items removed so far.
func Prune(ctx context.Context, env *cluster.Env, opt PruneOptions) (*Pruned, error) {
	p := &pruner{env: env, opt: opt, result: &Pruned{Items: []PrunedItem{}, DryRun: opt.DryRun}}
	release, err := cache.Alone(env.CacheDir) // blocks concurrent cluster creation, which also uses the cache
	if err != nil {
		return p.result, failure.With(err, failure.Exit(failure.CodeHost))
	}
	defer release()
	for _, part := range []func(context.Context) error{p.cache, p.failures, p.images, p.builds, p.unpacked} {
		if ctx.Err() != nil {
			return p.result, context.Cause(ctx)
		}
		if err := part(ctx); err != nil {
			return p.result, err
		}
	}
	return p.result, nil
}

type pruner struct {
	env    *cluster.Env
	opt    PruneOptions
	result *Pruned
}

// remove removes an item and adds it to the result. A dry run only adds it.
func (p *pruner) remove(item PrunedItem, del func() error) error {
	if !p.opt.DryRun {
		if err := del(); err != nil {
			return fmt.Errorf("removing %s %s: %w", item.Kind, item.Name, err)
		}
	}
	p.result.Items = append(p.result.Items, item)
	return nil
}

func (p *pruner) cache(ctx context.Context) error {
	pruned, err := cache.Prune(ctx, p.env.CacheDir, cache.PruneOptions{Unused: p.opt.Unused, DryRun: p.opt.DryRun})
	for _, out := range pruned.Outputs {
		kind := PrunedCache
		if out.Left {
			kind = PrunedLeft
		}
		p.result.Items = append(p.result.Items, PrunedItem{kind, out.Name, out.Bytes})
	}
	p.result.CacheBytes = pruned.Bytes
	return err
}

func (p *pruner) failures(context.Context) error {
	dirs, err := logs.FailuresIn(filepath.Join(p.env.CacheDir, "logs"))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, f := range dirs {
		if time.Since(f.Began) < p.opt.Unused {
			continue
		}
		size, err := cache.SizeOf(f.Path)
		if err != nil {
			return fmt.Errorf("getting the size of old logs: %w", err)
		}
		if err := p.remove(PrunedItem{PrunedFailure, filepath.Base(f.Path), size}, func() error { return os.RemoveAll(f.Path) }); err != nil {
			return err
		}
		p.result.CacheBytes += size
	}
	return nil
}

// images removes unused node images. With a nonzero age limit (PruneOptions.Unused), it keeps
// images that are up to date or came from an offline bundle.
func (p *pruner) images(ctx context.Context) error {
	held, err := p.env.ImageStore().Images(ctx, provider.Selector{nodespec.LabelManifest: ""})
	if err != nil {
		return err
	}
	keep, err := p.usedImages(ctx)
	if err != nil {
		return err
	}
	for _, img := range held {
		if keep[img.ID] || slices.ContainsFunc(img.Refs, func(ref string) bool { return keep[ref] }) {
			continue
		}
		fromBundle, err := p.fromBundle(img)
		if err != nil {
			return err
		}
		if p.opt.Unused > 0 && (fromBundle || p.current(ctx, img)) {
			continue
		}
		for i, ref := range img.Refs {
			if !strings.HasPrefix(ref, nodespec.ImageRepository+":") {
				continue // a tag added by the user
			}
			item := PrunedItem{Kind: PrunedImage, Name: ref}
			if i == 0 {
				item.Bytes = img.Size
			}
			err := p.remove(item, func() error {
				return errors.Join(p.env.ImageStore().RemoveImage(ctx, ref), build.ForgetImage(p.env.CacheDir, ref))
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// fromBundle reports whether img was imported from an offline bundle of any kluster version.
func (p *pruner) fromBundle(img provider.Image) (bool, error) {
	for _, ref := range img.Refs {
		if yes, err := build.Brought(p.env.CacheDir, ref); yes || err != nil {
			return yes, err
		}
	}
	return false, nil
}

// usedImages returns the names and IDs of the images used by cluster nodes, registries and build
// containers.
func (p *pruner) usedImages(ctx context.Context) (map[string]bool, error) {
	used := map[string]bool{}
	for _, label := range []string{nodespec.LabelCluster, registryserver.Label, clusterlock.BuildLabel} {
		nodes, err := p.env.Select(ctx, provider.Selector{label: ""})
		if err != nil {
			return nil, err
		}
		for _, n := range nodes {
			used[n.Image] = true
		}
	}
	return used, nil
}

// current reports whether img is up to date: rebuilding it with this version of kluster could
// produce the same tag.
func (p *pruner) current(ctx context.Context, img provider.Image) bool {
	manifest, err := nodeimages.ManifestOf(img)
	if err != nil {
		return false
	}
	refs, err := nodeimages.CurrentRefs(ctx, p.env, manifest)
	// When in doubt, keep the image: it may be the only node image on the host.
	return err != nil || slices.ContainsFunc(refs, func(ref string) bool { return slices.Contains(img.Refs, ref) })
}

// builds removes the temporary containers and images of killed builds.
func (p *pruner) builds(ctx context.Context) error {
	dead, err := nodeimages.DeadBuilds(ctx, p.env)
	if err != nil {
		return err
	}
	for _, n := range dead {
		if err := p.remove(PrunedItem{Kind: PrunedBuild, Name: n.Name}, func() error { return nodeimages.RemoveBuild(ctx, p.env, n) }); err != nil {
			return err
		}
	}
	return nil
}

// unpacked removes unpacked snapshot images that no cluster uses. The next restore unpacks them
// again.
func (p *pruner) unpacked(ctx context.Context) error {
	engine := p.env.Provider.Abilities().Volumes
	if provider.Lacks(engine) != nil {
		return nil
	}
	all, err := engine.Volumes(ctx, provider.Selector{imagevolume.UnpackedLabel: ""})
	if err != nil {
		return err
	}
	machines, err := cluster.Machines(ctx, p.env, "")
	for _, v := range all {
		has := func(n cluster.Node) bool { return strings.Contains(n.Labels[nodespec.LabelSpec], v.Name) }
		if err == nil && !slices.ContainsFunc(machines, has) {
			err = p.remove(PrunedItem{Kind: PrunedUnpacked, Name: v.Name}, func() error { return engine.RemoveUnused(ctx, v.Name) })
		}
	}
	return err
}
