package kubernetes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// image is an image with the reference and pull policy to use in a pod spec.
type image struct {
	provider.Image
	ref  string
	pull corev1.PullPolicy
}

// Image implements provider.Provider.
func (p *Provider) Image(ctx context.Context, ref string) (provider.Image, error) {
	img, err := p.resolve(ctx, ref)
	return img.Image, err
}

// resolve looks up an image in the registries, then in the local container engine. An image found
// only locally is assumed to be preloaded on the host nodes. It gets the PullNever policy, so that
// a privileged pod never runs an unrelated Docker Hub image with the same name.
func (p *Provider) resolve(ctx context.Context, ref string) (image, error) {
	if known, ok := p.images.Load(ref); ok {
		return known.(image), ctx.Err()
	}
	locations, err := p.locationsOf(ctx, ref)
	if err != nil {
		return image{}, err
	}
	var unreachable error
	for _, at := range locations {
		img, err := p.pulled(ctx, at)
		if err == nil {
			p.images.Store(ref, img)
			return img, nil
		}
		if unreachable == nil && !errors.Is(err, provider.ErrNotFound) {
			unreachable = err
		}
	}
	img, err := image{ref: ref, pull: corev1.PullNever}, fmt.Errorf("looking up image %q: %w", ref, provider.ErrNotFound)
	if p.opt.Builder != nil {
		img.Image, err = p.opt.Builder.Image(ctx, ref)
	}
	if err != nil && unreachable != nil {
		return image{}, unreachable
	}
	if err != nil {
		return image{}, err
	}
	return img, nil
}

// location is a registry reference to try when looking up an image.
type location struct {
	provider.Registry
	own       bool // in the host cluster's registry, which the user pushes to
	published bool // in Options.Published
}

// locationsOf returns the fully qualified references to try for ref, in order.
func (p *Provider) locationsOf(ctx context.Context, ref string) ([]location, error) {
	if provider.NamesRegistry(ref) {
		return []location{{Registry: provider.Registry{Here: ref, OnMachines: ref}}}, nil
	}
	var locations []location
	own, err := p.registry(ctx)
	if own.Here != "" {
		locations = append(locations, location{Registry: own.Below(ref), own: true})
	}
	if tag, ok := strings.CutPrefix(ref, nodespec.ImageRepository+":"); ok && p.opt.Published != "" {
		at := p.opt.Published + ":" + tag
		locations = append(locations, location{Registry: provider.Registry{Here: at, OnMachines: at}, published: true})
	}
	return locations, err
}

// pulled looks up an image in a registry and pins it by digest. A node must always restart with the
// same image, because its disk stores only the overlayfs changes to that image.
func (p *Provider) pulled(ctx context.Context, at location) (image, error) {
	h, err := p.Host(ctx)
	if err != nil {
		return image{}, err
	}
	var login provider.Credentials
	ref, options, err := at.Open(ctx, func(ctx context.Context, registry string) (_ provider.Credentials, err error) {
		login, err = p.opt.Credentials(ctx, registry)
		return login, err
	})
	if err != nil {
		return image{}, err
	}
	found, err := remote.Image(ref, append(options, remote.WithPlatform(v1.Platform{OS: "linux", Architecture: h.Arch}))...)
	if provider.NotPublished(err, at.published && login == provider.Credentials{}) || at.own && provider.NotPushedYet(err, ref.Context(), options) {
		err = provider.ErrNotFound
	}
	var img provider.Image
	if err == nil {
		img, err = describe(found)
	}
	if err != nil {
		return image{}, fmt.Errorf("looking up image %q: %w", at.Here, err)
	}
	tagged, _, _ := strings.Cut(at.OnMachines, "@")
	return image{img, tagged + "@" + img.ID, corev1.PullIfNotPresent}, nil
}

func describe(img v1.Image) (provider.Image, error) {
	file, err := img.ConfigFile()
	if err != nil {
		return provider.Image{}, err
	}
	id, err := img.Digest()
	return provider.Image{
		DiffIDs: xslices.Map(file.RootFS.DiffIDs, v1.Hash.String),
		ID:      id.String(), Labels: file.Config.Labels, Created: file.Created.Time, OS: file.OS, Arch: file.Architecture,
		Command: slices.Concat(file.Config.Entrypoint, file.Config.Cmd),
	}, err
}

// Registry implements provider.HostCluster.
func (p *Provider) Registry(ctx context.Context) (provider.Registry, error) { return p.registry(ctx) }

// findRegistry returns the registry that the user configured, or else the one that the host cluster
// advertises (KEP-1755).
func (p *Provider) findRegistry(ctx context.Context) (provider.Registry, error) {
	if named := os.Getenv(registryVariable); named != "" {
		at, plain := strings.CutPrefix(strings.TrimSuffix(strings.TrimPrefix(named, "https://"), "/"), "http://")
		if !provider.NamesRegistry(at + "/") {
			return provider.Registry{}, failure.New(fmt.Sprintf("invalid %s=%s: must start with a registry host, as in registry.example/team", registryVariable, named), failure.Exit(failure.CodeUsage))
		}
		return provider.Registry{Here: at, OnMachines: at, InPods: at, Plain: plain}, nil
	}
	var hosting struct{ Host, HostFromContainerRuntime, HostFromClusterNetwork string }
	announced, err := p.api.CoreV1().ConfigMaps(metav1.NamespacePublic).Get(ctx, "local-registry-hosting", metav1.GetOptions{})
	if err == nil {
		err = yaml.Unmarshal([]byte(announced.Data["localRegistryHosting.v1"]), &hosting)
	}
	if err != nil {
		return provider.Registry{}, explain(apicall.Ignore(err, apierrors.IsNotFound), "looking up the host cluster's registry")
	}
	r := provider.Registry{Here: hosting.Host, OnMachines: cmp.Or(hosting.HostFromContainerRuntime, hosting.Host), InPods: hosting.HostFromClusterNetwork, Plain: true}
	if p.Name() == inCluster {
		r.Here = r.InPods
	}
	return r, nil
}
