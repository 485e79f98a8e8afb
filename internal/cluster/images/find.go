package images

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/download"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

// imageWay is a place to look for a node image.
type imageWay struct {
	name string // of --image-from
	// get returns nil if the image is not there.
	get func(*request, context.Context) (*found, error)
}

var (
	fromEngine   = imageWay{"engine", (*request).held}
	fromRegistry = imageWay{"registry", (*request).pulled}
	fromOlder    = imageWay{"engine", (*request).fitting}
	fromBuild    = imageWay{"", (*request).built}

	// imageWays are in the order in which they are tried.
	imageWays = []imageWay{fromEngine, fromRegistry, fromOlder, fromBuild}
	// exactWays leave out the images of other releases of kluster.
	exactWays = []imageWay{fromEngine, fromRegistry, fromBuild}
)

// buildSources are the values of --image-from that choose how the image is built.
var buildSources = map[string]string{"release": nodeimage.SourceRelease, "source": nodeimage.SourceModules}

// Sources are the values of --image-from.
func Sources() []string {
	return append([]string{fromEngine.name, fromRegistry.name}, slices.Sorted(maps.Keys(buildSources))...)
}

// FindImage returns the name of an image for spec. It looks in the engine and the repository
// of published images, then builds one from upstream's downloads or from source; from restricts
// it to one of Sources. The engine, or a registry of the host cluster, then holds the image.
func (m *Manager) FindImage(ctx context.Context, spec Options, from string, step status.Step) (string, error) {
	ways := imageWays
	if source := buildSources[from]; source != "" {
		spec.Source = source
	} else if from != "" {
		ways = slices.DeleteFunc(slices.Clone(ways), func(w imageWay) bool { return w.name != from })
	}
	return m.provide(ctx, spec, ways, from == "", step)
}

// EnsureImage is FindImage without the images of other releases of kluster.
func (m *Manager) EnsureImage(ctx context.Context, spec Options, step status.Step) (string, error) {
	return m.provide(ctx, spec, exactWays, true, step)
}

func (m *Manager) provide(ctx context.Context, spec Options, ways []imageWay, hosted bool, step status.Step) (string, error) {
	r, err := m.newRequest(ctx, spec, step)
	if err != nil {
		return "", err
	}
	if hosted && m.HostCluster() != nil {
		if ref, err := r.hosted(ctx); ref != "" || err != nil {
			return ref, err
		}
	}
	f, err := r.find(ctx, ways, m.load)
	if err != nil {
		return "", err
	}
	return f.ref, nil
}

// hosted returns the name of the image if the host cluster can pull it, else "".
func (r *request) hosted(ctx context.Context) (string, error) {
	refs, err := r.refs(ctx, nil)
	if err != nil {
		return "", err
	}
	for _, ref := range refs {
		if _, err = r.Provider.Image(ctx, ref); err == nil {
			return ref, nil
		}
	}
	if why := provider.Lacks(r.ImageStore()); why != nil {
		return "", failure.With(fmt.Errorf("%w; %w", err, why), failure.Hint("name an image in a registry with --image, or a repository with KLUSTER_IMAGES"))
	}
	return "", nil
}

// find passes the first image that it finds to take. If a way or take fails, it warns and
// tries the next way, unless the content did not match its checksum.
func (r *request) find(ctx context.Context, ways []imageWay, take func(context.Context, *found, status.Step) error) (*found, error) {
	if _, err := r.refs(ctx, nil); err != nil {
		if bad, ok := errors.AsType[*nodeimage.SpecError](err); ok && bad.Field == nodeimage.FieldKubernetes {
			err = unavailableError{err}
		}
		return nil, err
	}
	var last error
	for _, way := range ways {
		if last != nil {
			r.Reporter.Note("%v; trying the next source", last)
		}
		var f *found
		if f, last = way.get(r, ctx); f != nil && last == nil {
			last = take(ctx, f, r.step)
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if _, mismatch := errors.AsType[*nodeimage.ChecksumError](last); mismatch {
			break
		}
		if f != nil && last == nil {
			if f.another {
				r.Reporter.Note("using node image %s, which another release of kluster built; to update it, run: kluster build node-image", f.ref)
			}
			return f, nil
		}
	}
	if last == nil {
		last = unavailableError{failure.New("there is no such node image", failure.Hint("leave out --image-from, or choose another of: %s", strings.Join(Sources(), ", ")))}
	}
	return nil, last
}

// unavailableError is a version that the allowed sources do not have, so that a caller may
// substitute another.
type unavailableError struct{ error }

func (e unavailableError) Unwrap() error      { return e.error }
func (unavailableError) Is(target error) bool { return target == download.ErrUnavailable }

// held finds this kluster's image in the engine: downloaded, compiled, or a mix of both.
func (r *request) held(ctx context.Context) (*found, error) {
	mixes := [][]string{nil}
	if r.spec.Source == nodeimage.SourceAuto {
		all, err := r.Images(ctx)
		if err != nil {
			return nil, err
		}
		for _, img := range all {
			if len(img.Manifest.Unavailable) > 0 {
				mixes = append(mixes, img.Manifest.Unavailable)
			}
		}
	}
	for _, unavailable := range mixes {
		refs, _ := r.refs(ctx, unavailable) // another version's mix may not resolve
		for _, ref := range refs {
			if held, err := r.holds(ctx, ref); held || err != nil {
				return &found{ref: ref}, err
			}
		}
	}
	return nil, nil
}

// pulled finds this kluster's image in the repository of published images.
func (r *request) pulled(ctx context.Context) (*found, error) {
	if r.opts.Offline || r.spec.Source != nodeimage.SourceAuto {
		return nil, nil
	}
	registry, err := r.openRepository(ctx, r.step)
	if registry == nil || err != nil {
		return nil, err
	}
	refs, err := r.refs(ctx, nil)
	if err != nil {
		return nil, err
	}
	release, err := cache.UseCache(ctx, r.CacheDir)
	if err != nil {
		return nil, err
	}
	for _, ref := range refs {
		img, ok, err := registry.Image(ctx, ref)
		if ok {
			return &found{ref: ref, content: img, registry: registry, release: release}, nil
		}
		if err != nil {
			release()
			return nil, err
		}
	}
	release()
	return nil, nil
}

// fitting finds the newest image of another release of kluster that has the requested content.
// Such an image may be too old to run as a pod.
func (r *request) fitting(ctx context.Context) (*found, error) {
	spec := r.spec
	if spec.Source != nodeimage.SourceAuto || spec.Checkout != "" || len(spec.Overrides) > 0 || r.HostCluster() != nil {
		return nil, nil
	}
	want, err := nodeimage.Resolve(ctx, spec, nodeimage.Env{})
	if err != nil {
		return nil, err
	}
	held, err := r.ImageStore().Images(ctx, provider.Selector{nodespec.LabelManifest: ""})
	if err != nil {
		return nil, err
	}
	fitting := map[string]provider.Image{}
	for _, img := range held {
		manifest, err := ManifestOf(img)
		if err != nil || manifest.Kubernetes != want.Kubernetes || manifest.Arch != want.Arch || hasOwn(manifest) ||
			!holdsAll(manifest.Runtimes, want.Runtimes) || !holdsAll(ExtraOf(manifest), spec.Extra) || spec.Conformance && !HasConformance(manifest) {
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
	return !slices.ContainsFunc(wanted, func(w string) bool { return w != "" && !slices.Contains(have, w) })
}
