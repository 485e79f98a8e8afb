package nodeimages

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

// otherArch is a provider whose architecture differs from the host's.
type otherArch struct{ provider.Provider }

var engineArch = map[bool]string{true: "arm64", false: "amd64"}[runtime.GOARCH == "amd64"]

func (e otherArch) Host(ctx context.Context) (provider.Host, error) {
	host, err := e.Provider.Host(ctx)
	host.Arch = engineArch
	return host, err
}

// finder is a test fixture that simulates a host with no Go toolchain and no access to upstream.
type finder struct {
	*cluster.Env
	t   *testing.T
	env map[string]string
}

func newFinder(t *testing.T) *finder {
	t.Helper()
	t.Setenv("PATH", t.TempDir())
	f := &finder{t: t, env: map[string]string{download.UpstreamVariable: "off"}}
	f.Env = cluster.New(otherArch{providertest.New()}, cluster.Options{
		Reporter: status.Discard, CacheDir: t.TempDir(),
		LookupEnv: func(name string) (string, bool) { value, ok := f.env[name]; return value, ok },
	})
	return f
}

// image returns the reference of the node image for spec, and a small fake image to use in its
// place.
func (f *finder) image(spec Options) (string, v1.Image, nodespec.Manifest) {
	f.t.Helper()
	spec.Arch = engineArch
	r, err := nodeimage.Resolve(f.t.Context(), spec, nodeimage.Env{})
	if err != nil {
		f.t.Fatal(err)
	}
	m := nodespec.Manifest{Kubernetes: r.Kubernetes, Arch: r.Arch, Runtimes: r.Runtimes, Unavailable: r.Unavailable}
	img, err := random.Image(16, 1)
	if err == nil {
		img, err = mutate.Config(img, v1.Config{Labels: map[string]string{
			nodespec.LabelManifest: string(encode.JSON(m)), nodespec.LabelProtocol: strconv.Itoa(nodespec.Protocol),
		}})
	}
	if err != nil {
		f.t.Fatal(err)
	}
	return r.Ref(), img, m
}

func (f *finder) hold(ref string, img v1.Image) {
	f.t.Helper()
	if err := f.ImageStore().LoadImage(f.t.Context(), ref, img, nil); err != nil {
		f.t.Fatal(err)
	}
}

func TestEveryKindOfOwnImageIsFoundAndKept(t *testing.T) {
	for name, spec := range map[string]Options{
		"downloaded":        {Source: nodeimage.SourceRelease},
		"compiled":          {Source: nodeimage.SourceModules},
		"mixed":             {Source: nodeimage.SourceAuto, Unavailable: []string{"quay.io/metallb/speaker:v0.16.2"}},
		"outside the table": {Source: nodeimage.SourceRelease, Kubernetes: "v1.36.1"},
	} {
		f := newFinder(t)
		ref, img, manifest := f.image(spec)
		f.hold(ref, img)
		if got, err := Ensure(t.Context(), f.Env, Options{Kubernetes: spec.Kubernetes}, status.Discard); got != ref || err != nil {
			t.Errorf("%s: got %q, %v; want %s", name, got, err, ref)
		}
		if refs, err := CurrentRefs(t.Context(), f.Env, manifest); !slices.Contains(refs, ref) {
			t.Errorf("%s: prune would remove %s; it keeps %q, %v", name, ref, refs, err)
		}
	}
}

func TestACompiledImageDoesNotSilentlyReplaceADownload(t *testing.T) {
	for name, tc := range map[string]struct {
		held     Options
		upstream string
		noted    bool
	}{
		"downloaded":    {held: Options{Source: nodeimage.SourceRelease}},
		"compiled":      {held: Options{Source: nodeimage.SourceModules}, noted: true},
		"mixed":         {held: Options{Source: nodeimage.SourceAuto, Unavailable: []string{"quay.io/metallb/speaker:v0.16.2"}}, noted: true},
		"downloads off": {held: Options{Source: nodeimage.SourceModules}, upstream: "off"},
	} {
		f := newFinder(t)
		f.env[download.UpstreamVariable] = tc.upstream
		var notes strings.Builder
		f.Reporter = status.New(status.Options{Out: &notes})
		ref, img, _ := f.image(tc.held)
		f.hold(ref, img)
		if _, err := Find(t.Context(), f.Env, Options{}, "engine", status.Discard); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(notes.String(), "--image-from release") != tc.noted {
			t.Errorf("%s: the notes are %q", name, notes.String())
		}
	}
}

func TestImageFromIsStrict(t *testing.T) {
	f := newFinder(t)
	ref, img, _ := f.image(Options{Source: nodeimage.SourceModules})
	f.hold(ref, img)
	for from, found := range map[string]bool{"": true, "engine": true, "source": true, "release": false, "registry": false} {
		if got, err := Find(t.Context(), f.Env, Options{}, from, status.Discard); (got == ref) != found || (err == nil) != found {
			t.Errorf("--image-from %q: got %q, %v", from, got, err)
		}
	}
}

func TestBadDownloadSettings(t *testing.T) {
	pins := filepath.Join(t.TempDir(), "pins")
	if err := os.WriteFile(pins, []byte("kubelet\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, bad := range [][2]string{{PinsVariable, pins}, {PinsVariable, pins + ".missing"}, {download.OfflineVariable, "maybe"}} {
		f := newFinder(t)
		f.env[bad[0]] = bad[1]
		if _, err := Find(t.Context(), f.Env, Options{}, "", status.Discard); failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), bad[0]) {
			t.Errorf("%q: got %v", bad, err)
		}
	}
}

func TestAVersionOutsideTheTableMayBeSubstitutedWithEverySource(t *testing.T) {
	f := newFinder(t)
	for _, from := range append(Sources(), "") {
		if _, err := Find(t.Context(), f.Env, Options{Kubernetes: "v1.36.1"}, from, status.Discard); !errors.Is(err, download.ErrUnavailable) {
			t.Errorf("--image-from %q: %v", from, err)
		}
	}
}
