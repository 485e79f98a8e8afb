package command

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/setup"
	"github.com/kluster-project/kluster/internal/spec/kubeversion"
)

// ImageBuild is a request of "kluster build node-image" or "kluster kind build node-image".
type ImageBuild struct {
	// Spec may have a minor version or a label as its Kubernetes version.
	Spec nodeimages.Options
	// Archive is the path or URL of a Kubernetes server archive, or "".
	Archive string
	// Preload and Tags hold image references.
	Preload, Tags []string
	// base is the known patch release whose other components an archive's binaries can use, or "".
	base string
}

// BuildImage builds and tags a node image. The result has the first tag, if any, as its reference.
func (a *App) BuildImage(ctx context.Context, b ImageBuild) (nodeimages.Info, error) {
	if err := b.check(); err != nil {
		return nodeimages.Info{}, err
	}
	if b.Archive != "" {
		dir, err := os.MkdirTemp("", "kluster-server-")
		if err != nil {
			return nodeimages.Info{}, err
		}
		defer os.RemoveAll(dir)
		if err := a.addServerBinaries(ctx, &b, dir); err != nil {
			return nodeimages.Info{}, err
		}
	}
	if err := a.resolveBuildVersion(&b); err != nil {
		return nodeimages.Info{}, err
	}
	env, err := a.Env(ctx)
	if err != nil {
		return nodeimages.Info{}, err
	}
	if err := nodeimages.CheckPins(env); err != nil {
		return nodeimages.Info{}, err
	}
	if b.Spec.Preload, err = nodeimages.Preloads(ctx, env, b.Preload, b.Spec.Arch); err != nil {
		return nodeimages.Info{}, err
	}
	image, err := nodeimages.Build(ctx, env, b.Spec, b.Tags...)
	if b.base != "" && b.base != b.Spec.Kubernetes && errors.Is(err, download.ErrUnavailable) {
		b.Spec.Kubernetes = b.base
		return nodeimages.Build(ctx, env, b.Spec, b.Tags...)
	}
	return image, err
}

func (b ImageBuild) check() error {
	for _, tag := range b.Tags {
		named, err := reference.ParseNormalizedNamed(tag)
		if err != nil {
			return BadInput("invalid tag %q: %w", tag, err)
		}
		if _, hasDigest := named.(reference.Digested); hasDigest {
			return BadInput("invalid tag %q: must not have a digest", tag)
		}
	}
	for _, ref := range b.Preload {
		if _, err := nodeimages.PreloadName(ref); err != nil {
			return BadInput("invalid --preload: %w", err)
		}
	}
	return nil
}

// addServerBinaries unpacks the archive into dir. An explicit version or component takes precedence.
func (a *App) addServerBinaries(ctx context.Context, b *ImageBuild, dir string) error {
	client, err := download.FromEnv(a.Deps.LookupEnv)
	if err != nil {
		return err
	}
	client.Proxies = setup.Proxies(a.Connect)
	pins, err := nodeimages.ReadPins(a.Deps.LookupEnv)
	if err != nil {
		return err
	}
	server, err := nodeimages.UnpackServer(ctx, client, pins, b.Archive, dir, a.Reporter())
	if err != nil {
		return err
	}
	maps.Copy(server.Binaries, b.Spec.Overrides)
	b.Spec.Overrides = server.Binaries
	if b.Spec.Kubernetes != "" {
		return nil
	}

	options, err := a.Deps.Config()
	if err != nil {
		return err
	}
	// Kubernetes' build appends "-dirty" if the checkout has changes.
	b.Spec.Kubernetes = strings.TrimSuffix(server.Version, "-dirty")
	if !slices.Contains(options.KubernetesVersions, b.Spec.Kubernetes) {
		b.base = kubeversion.NewestOfMinor(b.Spec.Kubernetes, options.KubernetesVersions)
	}
	return nil
}

// resolveBuildVersion resolves the Kubernetes version. An archive may have one that upstream does not publish.
func (a *App) resolveBuildVersion(b *ImageBuild) error {
	version, err := a.ResolveVersion(b.Spec.Kubernetes)
	if err != nil && b.base == "" {
		return err
	}
	b.Spec.Kubernetes = cmp.Or(version, b.base)
	return nil
}
