// Package nodeimages finds, pulls or builds node images.
package nodeimages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

// imageSource is a place to get a node image from.
type imageSource struct {
	name string // value of --image-from
	// get returns nil if the source does not have the image.
	get func(*request, context.Context) (*found, error)
}

var (
	fromEngine       = imageSource{"engine", (*request).findLocal}
	fromRegistry     = imageSource{"registry", (*request).findPublished}
	fromOtherRelease = imageSource{"engine", (*request).findCompatible}
	fromBuild        = imageSource{"", (*request).buildImage}

	// allSources lists the sources in the order they are tried.
	allSources = []imageSource{fromEngine, fromRegistry, fromOtherRelease, fromBuild}
	// exactSources is allSources without the fallback to images from other kluster releases.
	exactSources = []imageSource{fromEngine, fromRegistry, fromBuild}
)

// buildSources maps each --image-from value that builds an image to its nodeimage.Source constant.
var buildSources = map[string]string{"release": nodeimage.SourceRelease, "source": nodeimage.SourceModules}

// Sources returns the valid values of --image-from.
func Sources() []string {
	return append([]string{fromEngine.name, fromRegistry.name}, slices.Sorted(maps.Keys(buildSources))...)
}

// Find returns a reference to a node image that matches spec. It looks in the container engine,
// then in the repository of published images, and builds the image as a last resort. A non-empty
// "from" (the --image-from value) restricts where the image may come from. On return, the image is
// in the container engine or, if nodes run as pods, in a registry that they can pull from.
func Find(ctx context.Context, env *cluster.Env, spec Options, from string, step status.Step) (string, error) {
	spec.Source = cmp.Or(buildSources[from], spec.Source)
	return provide(ctx, env, spec, sourcesOf(from), from == "", step)
}

// sourcesOf returns the sources that a value of --image-from allows.
func sourcesOf(from string) []imageSource {
	if from == "" || buildSources[from] != "" {
		return allSources
	}
	return xslices.Filter(allSources, func(s imageSource) bool { return s.name == from })
}

// Check returns the errors of Find that need neither a download nor a build.
func Check(ctx context.Context, env *cluster.Env, spec Options, from string) error {
	spec.Source = cmp.Or(buildSources[from], spec.Source)
	r, err := newRequest(ctx, env, spec, status.Discard)
	if err != nil {
		return err
	}
	if from != fromEngine.name {
		return r.resolve(ctx)
	}
	_, err = r.find(ctx, sourcesOf(from), func(context.Context, *found, status.Step) error { return nil })
	return err
}

// Ensure is like Find but does not accept images built by other kluster releases.
func Ensure(ctx context.Context, env *cluster.Env, spec Options, step status.Step) (string, error) {
	return provide(ctx, env, spec, exactSources, true, step)
}

func provide(ctx context.Context, env *cluster.Env, spec Options, sources []imageSource, hosted bool, step status.Step) (string, error) {
	r, err := newRequest(ctx, env, spec, step)
	if err != nil {
		return "", err
	}
	if hosted && env.HostCluster() != nil {
		if ref, err := r.hosted(ctx); ref != "" || err != nil {
			return ref, err
		}
	}
	f, err := r.find(ctx, sources, func(ctx context.Context, f *found, step status.Step) error { return loadImage(ctx, env, f, step) })
	if err != nil {
		return "", err
	}
	return f.ref, nil
}

// hosted returns the node image's reference if the host cluster can already pull it, or "" if not.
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
		return "", failure.With(fmt.Errorf("%w; %w", err, why), failure.Hint("specify an image in a registry with --image, or set KLUSTER_IMAGES to a repository"))
	}
	return "", nil
}

// find tries the sources in order and passes the first image found to the callback use(). If a
// source or the callback fails, find prints a warning and tries the next source. A checksum
// mismatch stops the search.
func (r *request) find(ctx context.Context, sources []imageSource, use func(context.Context, *found, status.Step) error) (*found, error) {
	if err := r.resolve(ctx); err != nil {
		return nil, err
	}
	var last error
	for _, source := range sources {
		if last != nil {
			r.Reporter.Note("%v; trying the next source", last)
		}
		var f *found
		if f, last = source.get(r, ctx); f != nil && last == nil {
			last = use(ctx, f, r.step)
		}
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if _, mismatch := errors.AsType[*download.ChecksumError](last); mismatch {
			break
		}
		if f != nil && last == nil {
			r.noteSubstitute(f)
			return f, nil
		}
	}
	if last == nil {
		last = unavailableError{failure.New("no matching node image found for Kubernetes "+cmp.Or(r.spec.Kubernetes, "in the default version"),
			failure.Hint("omit --image-from, or choose another source: %s", strings.Join(Sources(), ", ")))}
	}
	return nil, last
}

// resolve sets r.plainRefs. It fails if no such image can exist.
func (r *request) resolve(ctx context.Context) (err error) {
	r.plainRefs, err = r.refs(ctx, nil)
	if bad, ok := errors.AsType[*nodeimage.SpecError](err); ok && bad.Field == nodeimage.FieldKubernetes {
		return unavailableError{err}
	}
	return err
}

// noteSubstitute tells the user if the image is not the one that a download would give.
func (r *request) noteSubstitute(f *found) {
	compiled := f.ref != r.plainRefs[0] && !f.isPartial
	if f.otherRelease {
		compiled = f.otherCompiled
		r.Reporter.Note("using node image %s, built by another kluster release; to update it, run: kluster build node-image", f.ref)
	}
	if compiled && r.spec.Source == nodeimage.SourceAuto && r.opts.Downloads.Disabled() == "" {
		r.Reporter.Note("node image %s has components that were compiled from source; to download them instead, run: kluster create --image-from release", f.ref)
	}
}

// unavailableError reports that none of the allowed sources has the requested version.
type unavailableError struct{ error }

func (e unavailableError) Unwrap() error      { return e.error }
func (unavailableError) Is(target error) bool { return target == download.ErrUnavailable }

// findLocal looks in the container engine for an image built by this kluster release. The image's
// components may have been downloaded, compiled or both.
func (r *request) findLocal(ctx context.Context) (*found, error) {
	if f, err := r.findAmong(ctx, r.plainRefs); f != nil || err != nil || r.spec.Source != nodeimage.SourceAuto {
		return f, err
	}
	all, err := List(ctx, r.Env)
	if err != nil {
		return nil, err
	}
	for _, img := range all {
		if len(img.Manifest.Unavailable) == 0 {
			continue
		}
		refs, _ := r.refs(ctx, img.Manifest.Unavailable) // ignore errors: the image may be for another Kubernetes version
		if f, err := r.findAmong(ctx, refs); f != nil || err != nil {
			return f, err
		}
	}
	return nil, nil
}

// findAmong returns the first of the images that the container engine has, or nil.
func (r *request) findAmong(ctx context.Context, refs []string) (*found, error) {
	for _, ref := range refs {
		if exists, err := imageExists(ctx, r.Env, ref); exists || err != nil {
			return &found{ref: ref}, err
		}
	}
	return nil, nil
}

// findPublished looks for a prebuilt node image for this kluster release in the image registry.
func (r *request) findPublished(ctx context.Context) (*found, error) {
	if r.opts.Offline || r.spec.Source != nodeimage.SourceAuto {
		return nil, nil
	}
	registry, err := openRepository(ctx, r.Env, r.opts.Downloads, r.step)
	if registry == nil || err != nil {
		return nil, err
	}
	release, err := cache.UseCache(ctx, r.CacheDir)
	if err != nil {
		return nil, err
	}
	for _, ref := range r.plainRefs {
		img, ok, err := registry.Image(ctx, ref)
		if ok {
			return &found{ref: ref, content: img, registry: registry, release: release}, nil
		}
		if err == nil {
			continue
		}
		release()
		if errors.As(err, new(*download.ConnectError)) && r.pullByEngine(ctx, registry, ref) == nil {
			return &found{ref: ref}, nil
		}
		return nil, err
	}
	release()
	return nil, nil
}

// oldImagesVariable turns findCompatible off if it is "off". kluster's own tests would otherwise run the
// node agent of an earlier build.
const oldImagesVariable = "KLUSTER_OLD_IMAGES"

func (r *request) acceptsOldImages() bool {
	if r.LookupEnv == nil {
		return true
	}
	setting, _ := r.LookupEnv(oldImagesVariable)
	return setting != "off"
}

// findCompatible returns the newest image that has the requested components but was built by
// another kluster release. It returns nil if the nodes run as pods, because an older image may not
// support running as a pod.
func (r *request) findCompatible(ctx context.Context) (*found, error) {
	spec := r.spec
	if spec.Source != nodeimage.SourceAuto || spec.Checkout != "" || len(spec.Overrides) > 0 || r.HostCluster() != nil {
		return nil, nil
	}
	if !r.acceptsOldImages() {
		return nil, nil
	}
	want, err := nodeimage.Resolve(ctx, spec, nodeimage.Env{})
	if err != nil {
		return nil, err
	}
	local, err := r.ImageStore().Images(ctx, provider.Selector{nodespec.LabelManifest: ""})
	if err != nil {
		return nil, err
	}
	matches := map[string]provider.Image{}
	for _, img := range local {
		manifest, err := ManifestOf(img)
		if err != nil || manifest.Kubernetes != want.Kubernetes || manifest.Arch != want.Arch || HasCustom(manifest) ||
			!hasRuntimes(manifest, spec) || spec.Conformance && !HasConformance(manifest) {
			continue
		}
		for _, ref := range img.Refs {
			if strings.HasPrefix(ref, nodespec.ImageRepository+":") {
				matches[ref] = img
			}
		}
	}
	if len(matches) == 0 {
		return nil, nil
	}
	ref := slices.MaxFunc(slices.Sorted(maps.Keys(matches)), func(a, b string) int {
		return cmp.Or(matches[a].Created.Compare(matches[b].Created), cmp.Compare(a, b))
	})
	manifest, err := ManifestOf(matches[ref])
	return &found{ref: ref, otherRelease: true, otherCompiled: hasCompiled(manifest)}, err
}

// hasRuntimes reports whether an image has the extra layers of a valid spec, and its runtimes in versions that work.
func hasRuntimes(m nodespec.Manifest, spec Options) bool {
	names, versions, _ := cri.ParseAll(spec.Runtimes, spec.Extra)
	if len(versions) > 0 && !m.ConfiguresVersions {
		return false
	}
	for _, name := range names {
		runtime, _ := cri.Get(name) // ParseAll has accepted it
		if runtime.CheckKubelet(m.Kubernetes, ReleasesOf(m)) != nil {
			return false
		}
	}
	return containsAll(m.Runtimes, names) && containsAll(ExtraOf(m), xslices.Map(spec.Extra, cri.NameOf)) &&
		len(Differing(m, versions, cri.Products()...)) == 0
}

// hasCompiled reports whether an image has compiled components in place of downloaded ones.
func hasCompiled(m nodespec.Manifest) bool {
	compiledKubelet := func(c nodespec.ComponentRecord) bool {
		return c.Name == "kubelet" && strings.HasPrefix(c.Source, "module ")
	}
	return len(m.Unavailable) > 0 || slices.ContainsFunc(m.Components, compiledKubelet)
}

// HasCustom reports whether an image contains user-supplied binaries or container images.
func HasCustom(m nodespec.Manifest) bool {
	return len(m.UserImages) > 0 || slices.ContainsFunc(m.Components, isCustom)
}

// HasCustomKubernetes reports whether an image contains the user's own build of a Kubernetes component.
func HasCustomKubernetes(m nodespec.Manifest) bool {
	return slices.ContainsFunc(m.Components, func(c nodespec.ComponentRecord) bool {
		return isCustom(c) && strings.HasPrefix(c.Name, "kube")
	})
}

// isCustom reports whether a component comes from a user's file or checkout.
func isCustom(c nodespec.ComponentRecord) bool {
	return c.Source == nodeimage.SourceFile || strings.HasPrefix(c.Source, nodeimage.SourceCheckout)
}

// CustomBinaries lists the user-supplied binaries in a node image's preloaded container images.
func CustomBinaries(m nodespec.Manifest) ([]string, error) {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return nil, err
	}
	var names []string
	for _, c := range m.Components {
		if comp := catalog.Component(c.Name); isCustom(c) && comp != nil && comp.Target == "" {
			names = append(names, c.Name)
		}
	}
	return names, nil
}

// containsAll reports whether "wanted" is a subset of "have", ignoring empty strings.
func containsAll(have, wanted []string) bool {
	return !slices.ContainsFunc(wanted, func(w string) bool { return w != "" && !slices.Contains(have, w) })
}

// NodeHas reports whether the image of node n has the given Kubernetes version and all runtimes
// that the node configuration requires.
func NodeHas(n cluster.Node, want clusterconfig.Node, kubernetes string) bool {
	manifest, err := ManifestOf(provider.Image{Labels: n.Labels})
	return err == nil && manifest.Kubernetes == kubernetes && Suits(want, manifest) == nil
}
