package bundle

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/v1/random"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/store/registryserver"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/provider"
)

// installation is a host with the kluster binaries and a container engine.
type installation struct {
	*cluster.Env
	engine        *providertest.Provider
	binary, cache string
	arch          string // architecture of saved bundles; "" uses the engine's architecture
}

// install returns a host with kluster installed.
func install(t *testing.T) *installation {
	t.Helper()
	dir := t.TempDir()
	i := &installation{engine: providertest.New(), binary: filepath.Join(dir, "kluster"), cache: filepath.Join(dir, "cache")}
	i.engine.HostInfo.Arch = runtime.GOARCH
	if err := os.WriteFile(i.binary, []byte("kluster"), 0o755); err != nil {
		t.Fatal(err)
	}
	i.Env = cluster.New(i.engine, cluster.Options{Reporter: status.Discard, CacheDir: i.cache})
	return i
}

// refs returns the names of the images that kluster looks for.
func (i *installation) refs(t *testing.T) []string {
	t.Helper()
	var refs []string
	for _, spec := range []nodeimages.Options{
		{Runtimes: []string{"containerd"}, Extra: []string{registryserver.Component}},
		{Runtimes: []string{"containerd"}},
		{Runtimes: []string{"cri-o"}},
		{Runtimes: []string{"containerd", "cri-o"}},
	} {
		spec.Arch = i.arch
		r, err := nodeimage.Resolve(t.Context(), spec, nodeimage.Env{})
		if err != nil {
			t.Fatal(err)
		}
		refs = append(refs, r.Ref())
	}
	return refs
}

// saved returns a bundle from a host that already has the node images.
func saved(t *testing.T, i *installation) []byte {
	t.Helper()
	for _, ref := range i.refs(t) {
		img, err := random.Image(100, 2)
		if err != nil {
			t.Fatal(err)
		}
		if err := i.engine.LoadImage(t.Context(), ref, img, nil); err != nil {
			t.Fatal(err)
		}
	}
	var out bytes.Buffer
	info, err := Save(t.Context(), i.Env, &out, SaveOptions{Runtimes: []string{"cri-o", "containerd"}, Arch: i.arch, Binary: i.binary, Version: "v1"})
	if err != nil {
		t.Fatal(err)
	}
	if info.Size != int64(out.Len()) || info.Kluster != "v1" || info.E2E {
		t.Errorf("%+v", info)
	}
	return out.Bytes()
}

func (i *installation) load(ctx context.Context, data []byte) (*Info, error) {
	return Load(ctx, i.Env, bytes.NewReader(data), int64(len(data)))
}

// untouched fails the test if an image was loaded or the cache was changed.
func (i *installation) untouched(t *testing.T) {
	t.Helper()
	for _, call := range i.engine.Calls() {
		if strings.HasPrefix(call, "LoadImage") {
			t.Errorf("%s", call)
		}
	}
	if noted, err := os.ReadDir(filepath.Join(i.cache, "brought")); len(noted) > 0 {
		t.Errorf("the cache was changed: %v, %v", noted, err)
	}
}

func TestABundleForAnotherArchitecture(t *testing.T) {
	from, to := install(t), install(t)
	from.engine.HostInfo.Arch, from.arch, to.engine.HostInfo.Arch = "amd64", "arm64", "arm64"
	t.Setenv("PATH", t.TempDir()) // no Go
	info, err := to.load(t.Context(), saved(t, from))
	if err != nil || info.Arch != "arm64" || !slices.Equal(info.Images, from.refs(t)) {
		t.Errorf("got %+v, %v", info, err)
	}
}

func TestBundleHasImagesForCreate(t *testing.T) {
	from := install(t)
	data := saved(t, from)
	to := install(t)
	t.Setenv("PATH", t.TempDir()) // no Go
	info, err := to.load(t.Context(), data)
	if err != nil {
		t.Fatal(err)
	}
	if len(info.Images) != 4 {
		t.Errorf("images %q", info.Images)
	}
	ref, err := nodeimages.Ensure(t.Context(), to.Env, nodeimages.Options{Runtimes: []string{"cri-o"}}, status.Discard)
	if err != nil || !slices.Contains(info.Images, ref) {
		t.Fatalf("%q, %v", ref, err)
	}
	want, err := from.engine.Image(t.Context(), ref)
	if err != nil {
		t.Fatal(err)
	}
	if brought, err := build.Brought(to.cache, ref); !brought || err != nil {
		t.Errorf("prune would remove it once there is another kluster: %v", err)
	}
	if got, err := to.engine.Image(t.Context(), ref); got.ID != want.ID || err != nil {
		t.Errorf("image %s is %s and not %s: %v", ref, got.ID, want.ID, err)
	}
	_, err = nodeimages.Ensure(t.Context(), to.Env, nodeimages.Options{Runtimes: []string{"cri-dockerd"}}, status.Discard)
	if err == nil || !strings.Contains(strings.Join(failure.Hints(err), "\n"), "bundle") {
		t.Errorf("err = %v, hints %q", err, failure.Hints(err))
	}
	before := len(to.engine.Calls())
	if _, err := to.load(t.Context(), data); err != nil {
		t.Fatal(err)
	}
	if again := strings.Join(to.engine.Calls()[before:], "\n"); strings.Contains(again, "LoadImage") {
		t.Errorf("what is there was loaded again: %s", again)
	}
}

func TestInvalidBundleChangesNothing(t *testing.T) {
	data := saved(t, install(t))
	for name, c := range map[string]struct {
		arch string
		data []byte
		says string
	}{
		"another architecture": {"s390x", data, "the container engine runs on s390x"},
		"cut off":              {runtime.GOARCH, data[:len(data)/2], "damaged or truncated"},
		"damaged":              {runtime.GOARCH, bytes.Replace(data, []byte("\x28\xb5\x2f\xfd"), []byte("\x28\xb5\x2f\xff"), 1), "has sha256"},
		"no bundle":            {runtime.GOARCH, []byte("text"), "not a kluster bundle"},
	} {
		t.Run(name, func(t *testing.T) {
			to := install(t)
			to.engine.HostInfo.Arch = c.arch
			_, err := to.load(t.Context(), c.data)
			if err == nil || !strings.Contains(err.Error(), c.says) || failure.Code(err) != failure.CodeUsage {
				t.Errorf("err = %v, code %d", err, failure.Code(err))
			}
			to.untouched(t)
		})
	}
}

func TestInterruptedLoadCanBeRetried(t *testing.T) {
	data := saved(t, install(t))
	to := install(t)
	ctx, cancel := context.WithCancelCause(t.Context())
	loads := 0
	to.engine.Fail = func(op, _ string) error {
		if op == "LoadImage" {
			if loads++; loads == 2 {
				cancel(failure.ErrInterrupted)
				return failure.ErrInterrupted
			}
		}
		return nil
	}
	if _, err := to.load(ctx, data); !errors.Is(err, failure.ErrInterrupted) {
		t.Errorf("err = %v", err)
	}
	held, err := to.engine.Images(t.Context(), provider.Selector{})
	if len(held) != 1 || err != nil {
		t.Errorf("%d images are there, %v", len(held), err)
	}
	if _, err := to.load(t.Context(), data); err != nil {
		t.Error(err)
	}
	if held, err := to.engine.Images(t.Context(), provider.Selector{}); len(held) != 4 || err != nil {
		t.Errorf("%d images are there, %v", len(held), err)
	}
}

func TestSaveRejectsUnavailableContents(t *testing.T) {
	for name, c := range map[string]struct {
		opt  SaveOptions
		says string
	}{
		"version":     {SaveOptions{Kubernetes: []string{"v1.2.3"}}, "unsupported Kubernetes version"},
		"runtime":     {SaveOptions{Runtimes: []string{"rkt"}}, "rkt"},
		"add-on":      {SaveOptions{Addons: []string{"metrics-sever"}}, "did you mean \"metrics-server\"?"},
		"no programs": {SaveOptions{Kubernetes: []string{"v1.34.4"}, E2E: true}, "no conformance images"},
	} {
		i := install(t)
		var out bytes.Buffer
		_, err := Save(t.Context(), i.Env, &out, c.opt)
		if err == nil || !strings.Contains(err.Error(), c.says) || failure.Code(err) != failure.CodeUsage || out.Len() > 0 {
			t.Errorf("%s: err = %v, code %d, %d bytes", name, err, failure.Code(err), out.Len())
		}
	}
}

func TestFullDiskIsReported(t *testing.T) {
	i := install(t)
	saved(t, i)
	_, err := Save(t.Context(), i.Env, fullDisk{}, SaveOptions{Binary: i.binary})
	if !errors.Is(err, errFull) {
		t.Errorf("err = %v", err)
	}
}

var errFull = errors.New("no space left on device")

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, errFull }
