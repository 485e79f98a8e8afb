package images

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

// imageWay is a way to a node image.
type imageWay struct {
	name string // of --image-from
	// get gives the image, nil if it is not to be had this way.
	get func(m *Manager, ctx context.Context, spec Options, step status.Step) (*found, error)
}

// imageWays are all ways, the quickest first.
var imageWays = []imageWay{
	{"engine", (*Manager).heldImage},
	{"registry", (*Manager).pulledImage},
	{"engine", (*Manager).fittingImage},
	{"release", (*Manager).releaseImage},
	{"source", (*Manager).madeImage},
}

// Sources are the ways that a configuration may name.
func Sources() []string {
	var names []string
	for _, w := range imageWays {
		if !slices.Contains(names, w.name) {
			names = append(names, w.name)
		}
	}
	return names
}

// FindImage gives the name of an image for spec, by the quickest way that this machine has,
// or by the one that from names. A way that fails is told of, and the next one tried. The
// engine holds the image when it returns, or a registry of the host cluster.
func (m *Manager) FindImage(ctx context.Context, spec Options, from string, step status.Step) (string, error) {
	if from == "" {
		if ref, err := m.hostedImage(ctx, spec); ref != "" || err != nil {
			return ref, err
		}
	}
	f, err := m.find(ctx, spec, from, step, m.load)
	if err != nil {
		return "", err
	}
	return f.ref, nil
}

// hostedImage names the image for spec if a host cluster can have it as it is; else it is "".
func (m *Manager) hostedImage(ctx context.Context, spec Options) (string, error) {
	if m.HostCluster() == nil {
		return "", nil
	}
	recipe, err := nodeimage.Resolve(ctx, spec, nodeimage.Env{})
	if err != nil {
		return "", err
	}
	if _, err = m.Provider.Image(ctx, recipe.Ref()); err == nil {
		return recipe.Ref(), nil
	}
	if why := provider.Lacks(m.ImageStore()); why != nil {
		return "", failure.With(fmt.Errorf("%w; %w", err, why), failure.Hint("name an image in a registry with --image, or a repository with KLUSTER_IMAGES"))
	}
	return "", nil
}

// find finds an image for spec, and lets take have it. A way whose image take refuses has
// failed.
func (m *Manager) find(ctx context.Context, spec Options, from string, step status.Step, take func(context.Context, *found, status.Step) error) (*found, error) {
	var last error
	for _, way := range imageWays {
		if from != "" && way.name != from {
			continue
		}
		if last != nil && from == "" {
			m.Reporter.Note("%v; trying another way", last)
		}
		var f *found
		if f, last = way.get(m, ctx, spec, step); f != nil && last == nil {
			last = take(ctx, f, step)
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if f != nil && last == nil {
			if f.another {
				m.Reporter.Note("using node image %s, which the engine holds; kluster build node-image makes the one of this kluster", f.ref)
			}
			return f, nil
		}
	}
	if last == nil {
		last = failure.New("there is no such node image", failure.Hint("leave out --image-from, or choose another of: %s", strings.Join(Sources(), ", ")))
	}
	return nil, last
}

// heldImage is the one that this kluster makes.
func (m *Manager) heldImage(ctx context.Context, spec Options, _ status.Step) (*found, error) {
	recipe, err := nodeimage.Resolve(ctx, spec, nodeimage.Env{})
	if err != nil {
		return nil, err
	}
	if held, err := m.holds(ctx, recipe.Ref()); !held || err != nil {
		return nil, err
	}
	return &found{ref: recipe.Ref()}, nil
}

// pulledImage is the one that this kluster makes, in a registry.
func (m *Manager) pulledImage(ctx context.Context, spec Options, _ status.Step) (*found, error) {
	registry, err := m.imageRegistry(ctx)
	if registry == nil || err != nil {
		return nil, err
	}
	recipe, err := nodeimage.Resolve(ctx, spec, nodeimage.Env{})
	if err != nil {
		return nil, err
	}
	img, ok, err := registry.Image(ctx, recipe.Ref())
	if !ok || err != nil {
		return nil, err
	}
	return &found{ref: recipe.Ref(), content: img, registry: registry.String()}, nil
}

// fittingImage is one that another release of kluster has made, with the wished version
// and runtimes. It may be too old to run as a pod.
func (m *Manager) fittingImage(ctx context.Context, spec Options, _ status.Step) (*found, error) {
	if spec.Checkout != "" || len(spec.Overrides) > 0 || spec.Conformance || m.HostCluster() != nil {
		return nil, nil
	}
	want, err := nodeimage.Resolve(ctx, spec, nodeimage.Env{})
	if err != nil {
		return nil, err
	}
	held, err := m.ImageStore().Images(ctx, provider.Selector{nodespec.LabelManifest: ""})
	if err != nil {
		return nil, err
	}
	fitting := map[string]provider.Image{}
	for _, img := range held {
		manifest, err := ManifestOf(img)
		if err != nil || manifest.Kubernetes != want.Kubernetes || manifest.Arch != want.Arch || hasOwn(manifest) ||
			!holdsAll(manifest.Runtimes, want.Runtimes) || !holdsAll(ExtraOf(manifest), spec.Extra) {
			continue
		}
		for _, ref := range img.Refs {
			if strings.HasPrefix(ref, nodespec.ImageRepository+":") {
				fitting[ref] = img
			}
		}
	}
	if len(fitting) == 0 {
		return nil, nil
	}
	ref := slices.MaxFunc(slices.Sorted(maps.Keys(fitting)), func(a, b string) int {
		return cmp.Or(fitting[a].Created.Compare(fitting[b].Created), cmp.Compare(a, b))
	})
	return &found{ref: ref, another: true}, nil
}

// hasOwn reports whether somebody has put programs of their own into an image.
func hasOwn(m nodespec.Manifest) bool { return slices.ContainsFunc(m.Components, isOwn) }

// isOwn reports whether a program is somebody's own.
func isOwn(c nodespec.ComponentRecord) bool {
	return c.Source == nodeimage.SourceFile || strings.HasPrefix(c.Source, nodeimage.SourceCheckout)
}

// OwnPrograms are those that somebody has put into the container images of a node image.
func OwnPrograms(m nodespec.Manifest) ([]string, error) {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return nil, err
	}
	var names []string
	for _, c := range m.Components {
		if comp := catalog.Component(c.Name); isOwn(c) && comp != nil && comp.Target == "" {
			names = append(names, c.Name)
		}
	}
	return names, nil
}

// holdsAll reports whether all of wanted are among have.
func holdsAll(have, wanted []string) bool {
	return !slices.ContainsFunc(wanted, func(w string) bool { return !slices.Contains(have, w) })
}

// releaseImage makes an image of upstream's published programs, where digests of those are
// pinned. What upstream does not publish is compiled.
func (m *Manager) releaseImage(ctx context.Context, spec Options, step status.Step) (*found, error) {
	spec.Source = nodeimage.SourceRelease
	f, err := m.madeImage(ctx, spec, step)
	if unpinned, ok := errors.AsType[*nodeimage.SpecError](err); ok {
		return nil, fmt.Errorf("upstream's release: %w", unpinned)
	}
	return f, err
}
