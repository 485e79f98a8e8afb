package nodeimages

import (
	"cmp"
	"context"

	"github.com/google/go-containerregistry/pkg/authn"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
)

// Options describes the requested node image. Source defaults to nodeimage.SourceAuto, and Arch to
// the container engine's architecture.
type Options = nodeimage.Spec

// BuildOptions returns the options that all builds share. With these options, a build looks for
// each artifact in the cache, then in the repository of published images, and then upstream. It
// compiles the artifact only if upstream is disabled or unreachable.
func BuildOptions(ctx context.Context, env *cluster.Env, step status.Step) (build.Options, error) {
	opts := build.Options{CacheDir: env.CacheDir, Sandbox: Sandbox{env.Provider}, Progress: &buildLine{step: step}, Reporter: step, Source: nodeimage.SourceAuto}
	host, err := env.Provider.Host(ctx)
	if err != nil {
		return opts, err
	}
	if opts.Downloads, err = download.FromEnv(envLookup(env)); err != nil {
		return opts, err
	}
	opts.Downloads.HubMirrors, opts.Downloads.Login = host.HubMirrors, registryLogin(env)
	opts.Downloads.Proxies = func(context.Context) []map[string]string { return host.Proxies() }
	opts.Arch, opts.Offline = host.Arch, opts.Downloads.Offline
	if !opts.Offline {
		opts.Published = func(ctx context.Context, name, dir string) (bool, error) {
			return publishedOutput(ctx, env, opts.Downloads, name, dir, step)
		}
	}
	opts.ReadImage = localImageReader(env)
	opts.Pins, err = ReadPins(envLookup(env))
	return opts, err
}

// envLookup returns env.LookupEnv. If that is nil, it returns a stub in which only
// KLUSTER_UPSTREAM=off is set.
func envLookup(env *cluster.Env) func(string) (string, bool) {
	if env.LookupEnv != nil {
		return env.LookupEnv
	}
	return func(name string) (string, bool) {
		if name == download.UpstreamVariable {
			return "off", true
		}
		return "", false
	}
}

func registryLogin(env *cluster.Env) func(context.Context, string) (authn.AuthConfig, error) {
	return func(ctx context.Context, registry string) (authn.AuthConfig, error) {
		user, err := env.Provider.Abilities().Credentials(ctx, registry)
		return user.AuthConfig(), err
	}
}

// request is a search for one node image.
type request struct {
	*cluster.Env
	spec Options
	opts build.Options
	step status.Step
	// plainRefs are the names of the image if no download has failed. The resolve method sets them.
	plainRefs []string
	// onlyDirs, if set, limits a build to the binaries in these directories.
	onlyDirs []string
}

func newRequest(ctx context.Context, env *cluster.Env, spec Options, step status.Step) (*request, error) {
	opts, err := BuildOptions(ctx, env, step)
	spec.Source, spec.Arch, spec.Pins = cmp.Or(spec.Source, opts.Source), cmp.Or(spec.Arch, opts.Arch), opts.Pins
	r := &request{Env: env, spec: spec, opts: opts, step: step, onlyDirs: spec.OnlyFolders}
	r.spec.OnlyFolders = nil // a whole image has them too
	return r, err
}

// refs returns the possible names of the requested image: one for a build from downloaded binaries,
// and one for a build from source, where each applies. The names also depend on the "unavailable"
// list: the artifacts that were compiled because their download failed.
func (r *request) refs(ctx context.Context, unavailable []string) ([]string, error) {
	spec := r.spec
	spec.Unavailable = unavailable
	recipe, err := nodeimage.Resolve(ctx, spec, nodeimage.Env{})
	if err != nil {
		return nil, err
	}
	refs := []string{recipe.Ref()}
	if spec.Source == nodeimage.SourceAuto {
		spec.Source = nodeimage.SourceModules
		if recipe, err := nodeimage.Resolve(ctx, spec, nodeimage.Env{}); err == nil { // not every version can be compiled
			refs = append(refs, recipe.Ref())
		}
	}
	return refs, nil
}

// CurrentRefs returns the possible names of an up-to-date node image with the same Kubernetes
// version and runtimes as manifest.
func CurrentRefs(ctx context.Context, env *cluster.Env, manifest nodespec.Manifest) ([]string, error) {
	r, err := newRequest(ctx, env, SpecOf(manifest), status.Discard)
	if err != nil {
		return nil, err
	}
	plain, err := r.refs(ctx, manifest.Unavailable)
	r.spec.Conformance = true
	conformance, _ := r.refs(ctx, manifest.Unavailable) // not every version has test images
	return append(plain, conformance...), err
}
