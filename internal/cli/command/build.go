package command

import (
	"cmp"
	"context"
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
	// MaySubstitute allows the newest known patch release in place of a version that is unavailable.
	MaySubstitute bool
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
	var image nodeimages.Info
	_, err = kubeversion.OrSubstitute(b.Spec.Kubernetes, a.substituteOf(b), a.Reporter().Note, func(version string) (err error) {
		b.Spec.Kubernetes = version
		image, err = nodeimages.Build(ctx, env, b.Spec, b.Tags...)
		return err
	})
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
	b.MaySubstitute = b.MaySubstitute || b.Spec.Kubernetes == ""
	// Kubernetes' build appends "-dirty" if the checkout has changes.
	b.Spec.Kubernetes = cmp.Or(b.Spec.Kubernetes, strings.TrimSuffix(server.Version, "-dirty"))
	return nil
}

// resolveBuildVersion resolves the Kubernetes version. One that upstream does not publish, such as
// that of a custom build, is replaced if allowed.
func (a *App) resolveBuildVersion(b *ImageBuild) error {
	version, err := a.ResolveVersion(b.Spec.Kubernetes)
	if fallback := a.substituteOf(*b); err != nil && fallback != "" {
		if b.Archive == "" { // an archive's binaries run in any case
			a.Reporter().Note("%s", kubeversion.Substitution(b.Spec.Kubernetes, fallback, err))
		}
		version, err = fallback, nil
	}
	b.Spec.Kubernetes = version
	return err
}

// substituteOf returns the Kubernetes version to use in place of an unknown one, or "" if there is
// none.
func (a *App) substituteOf(b ImageBuild) string {
	options, _ := a.Deps.Config() // ResolveVersion reports the error
	if !b.MaySubstitute || slices.Contains(options.KubernetesVersions, b.Spec.Kubernetes) {
		return ""
	}
	return kubeversion.NewestOfMinor(b.Spec.Kubernetes, options.KubernetesVersions)
}
