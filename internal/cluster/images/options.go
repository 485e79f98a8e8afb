package images

import (
	"cmp"
	"context"
	"fmt"
	"os"

	"github.com/google/go-containerregistry/pkg/authn"

	"github.com/kluster-project/kluster/internal/download"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
)

// PinsVariable names a file of checksums that add to or replace the built-in ones.
const PinsVariable = "KLUSTER_PINS"

// Options describe the requested node image. An empty Source means nodeimage.SourceAuto, and
// an empty Arch means the engine's.
type Options = nodeimage.Spec

// BuildOptions are the options of every build. With them an artifact comes from the cache,
// the repository of published images, upstream or source, in that order.
func (m *Manager) BuildOptions(ctx context.Context, step status.Step) (build.Options, error) {
	opts := build.Options{CacheDir: m.CacheDir, Sandbox: Sandbox{m.Provider}, Progress: &buildLine{step: step}, Reporter: step, Source: nodeimage.SourceAuto}
	host, err := m.Provider.Host(ctx)
	if err != nil {
		return opts, err
	}
	if opts.Downloads, err = download.FromEnv(m.lookupEnv); err != nil {
		return opts, err
	}
	opts.Downloads.HubMirrors, opts.Downloads.Login = host.HubMirrors, m.login
	opts.Arch, opts.Offline = host.Arch, opts.Downloads.Offline
	if !opts.Offline {
		opts.Published = func(ctx context.Context, name, dir string) (bool, error) {
			return m.publishedOutput(ctx, name, dir, step)
		}
	}
	opts.Pins, err = m.pins()
	return opts, err
}

func (m *Manager) lookupEnv(name string) (string, bool) {
	switch {
	case m.LookupEnv != nil:
		return m.LookupEnv(name)
	case name == download.UpstreamVariable:
		return "off", true
	}
	return "", false
}

func (m *Manager) login(ctx context.Context, registry string) (authn.AuthConfig, error) {
	user, err := m.Provider.Abilities().Credentials(ctx, registry)
	return user.AuthConfig(), err
}

func (m *Manager) pins() (map[string]string, error) {
	file, _ := m.lookupEnv(PinsVariable)
	if file == "" {
		return nil, nil
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, failure.With(fmt.Errorf("reading %s: %w", PinsVariable, err), failure.Exit(failure.CodeUsage))
	}
	pins, err := nodeimage.ParsePins(string(text))
	if err != nil {
		return nil, failure.With(fmt.Errorf("reading %s: %s: %w", PinsVariable, file, err), failure.Exit(failure.CodeUsage))
	}
	return pins, nil
}

// request is a search for one node image.
type request struct {
	*Manager
	spec Options
	opts build.Options
	step status.Step
}

func (m *Manager) newRequest(ctx context.Context, spec Options, step status.Step) (*request, error) {
	opts, err := m.BuildOptions(ctx, step)
	spec.Source, spec.Arch, spec.Pins = cmp.Or(spec.Source, opts.Source), cmp.Or(spec.Arch, opts.Arch), opts.Pins
	return &request{m, spec, opts, step}, err
}

// refs are the names that this kluster gives the requested image, the downloaded one first.
// unavailable is what was compiled in place of a download.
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

// CurrentRefs are the names that this kluster gives images with the version and runtimes of manifest.
func (m *Manager) CurrentRefs(ctx context.Context, manifest nodespec.Manifest) ([]string, error) {
	spec := Options{Kubernetes: manifest.Kubernetes, Arch: manifest.Arch, Runtimes: manifest.Runtimes, Extra: ExtraOf(manifest)}
	r, err := m.newRequest(ctx, spec, status.Discard)
	if err != nil {
		return nil, err
	}
	plain, err := r.refs(ctx, manifest.Unavailable)
	r.spec.Conformance = true
	conformance, _ := r.refs(ctx, manifest.Unavailable) // not every version has test images
	return append(plain, conformance...), err
}
