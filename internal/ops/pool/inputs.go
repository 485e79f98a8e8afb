package pool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/create"
	"github.com/kluster-project/kluster/internal/ops/load"
	"github.com/kluster-project/kluster/internal/ops/prepare"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/provider"
)

// input is a file, an image or a setting that shapes a cluster.
type input struct {
	name, digest string
	// located holds digests that include paths and local image IDs, for formerKey.
	located []string
	// byID is set for an image. See poolKey.imagesByID.
	byID string
}

// fileInput describes a file or directory, given the digests of its files.
func fileInput(path string, located []string) input {
	relative := xslices.Map(located, func(digest string) string { return filepath.ToSlash(strings.TrimPrefix(digest, path)) })
	return input{name: path, digest: hash(relative), located: located}
}

// inputs returns the files, settings and images that cfg refers to.
func (e *engine) inputs(ctx context.Context, cfg *clusterconfig.Cluster, prepared prepare.Inputs) ([]input, error) {
	var inputs []input
	for _, path := range prepared.Paths {
		digests, err := digestFiles(ctx, []string{path})
		if err != nil {
			return nil, err
		}
		inputs = append(inputs, fileInput(path, digests))
	}
	mounts := xslices.FlatMap(cfg.Nodes, func(n clusterconfig.Node) []clusterconfig.Mount { return n.Mounts })
	for _, path := range xslices.Distinct(xslices.Map(mounts, func(m clusterconfig.Mount) string { return m.HostPath })) {
		digests := digestMount(path)
		inputs = append(inputs, input{name: "the mount " + path, digest: hash(digests), located: digests})
	}
	if cfg.Proxy == nil {
		proxy, err := e.hostProxy(ctx)
		if err != nil {
			return nil, err
		}
		inputs = append(inputs, input{name: "the host's proxy", digest: hash(proxy), located: []string{proxy}})
	}
	nodeImages, err := e.nodeImages(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if cfg.Prepare.Pull != nil {
		if err := load.PullMissing(ctx, e.env, prepared.Images); err != nil {
			return nil, err
		}
	}
	images, err := e.preparedImages(ctx, prepared.Images)
	return slices.Concat(inputs, nodeImages, images), err
}

// hostProxy returns the proxy settings that nodes get if the configuration has none.
func (e *engine) hostProxy(ctx context.Context) (string, error) {
	host, err := e.env.Provider.Host(ctx)
	var settings []string
	for _, name := range slices.Sorted(maps.Keys(host.ProxyEnv)) {
		settings = append(settings, name+"="+host.ProxyEnv[name])
	}
	return strings.Join(settings, " "), err
}

// nodeImages does not use the images' IDs, because an image gets another ID when it is pushed.
func (e *engine) nodeImages(ctx context.Context, cfg *clusterconfig.Cluster) ([]input, error) {
	refs, err := create.NodeImages(ctx, e.env, cfg)
	if err != nil {
		return nil, err
	}
	var inputs []input
	for _, ref := range xslices.Distinct(xslices.Map(cfg.Nodes, func(n clusterconfig.Node) string { return refs[n.Name] })) {
		if err := nodeimages.Offer(ctx, e.env, ref, e.env.Reporter); err != nil {
			return nil, err
		}
		img, err := e.env.Provider.Image(ctx, ref)
		if errors.Is(err, provider.ErrNotFound) {
			err = fmt.Errorf("image %q: %w", ref, cluster.ErrNoImage)
		}
		if err != nil {
			return nil, err
		}
		// A pool records only digests, so it cannot tell another image from a rebuilt one.
		name := fmt.Sprintf("the runtime, version or content of the node image (now %s)", ref)
		digest := hash(img.DiffIDs, img.Labels, img.Command)
		inputs = append(inputs, input{name: name, digest: digest, located: []string{img.ID}})
	}
	return inputs, nil
}

// preparedImages fails if an image is missing, before a lease can delete a cluster that has it.
func (e *engine) preparedImages(ctx context.Context, refs []string) ([]input, error) {
	var inputs []input
	for _, ref := range refs {
		img, err := e.env.ImageStore().Image(ctx, ref)
		if errors.Is(err, provider.ErrNotFound) {
			err = failure.New(fmt.Sprintf("image %q in prepare.images not found", ref), failure.Exit(failure.CodeUsage), failure.Hint("build it first, or set prepare.pull"))
		}
		if err != nil {
			return nil, err
		}
		id := cmp.Or(img.Config, img.ID)
		inputs = append(inputs, input{name: ref, digest: hash(cmp.Or(img.Content, id)), located: []string{img.ID}, byID: hash(id)})
	}
	return inputs, nil
}
