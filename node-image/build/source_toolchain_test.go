package build

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

// oldGo returns a fake host whose Go is too old for the module graphs but may download a newer
// toolchain.
func oldGo(t *testing.T) *machine {
	t.Helper()
	t.Setenv("GOTOOLCHAIN", "auto")
	t.Setenv("GOPROXY", "proxy")
	m := newMachine(t)
	m.write("go.version", "go1.22.2\n")
	return m
}

// builder returns a builder with its toolchain selected.
func (m *machine) builder(opts Options) *builder {
	m.t.Helper()
	opts.CacheDir = m.t.TempDir()
	b, err := newBuilder(m.t.Context(), m.resolve(m.spec()), opts)
	if err != nil {
		m.t.Fatal(err)
	}
	return b
}

func wantError[E error](t *testing.T, err error, says string) {
	t.Helper()
	if _, ok := errors.AsType[E](err); !ok || !strings.Contains(err.Error(), says) {
		t.Errorf("got %T: %v; want %q", err, err, says)
	}
}

func TestSelectToolchain(t *testing.T) {
	for name, c := range map[string]struct{ installed, goLine, policy, want, says string }{
		"new enough":       {installed: "go1.26.3", goLine: "1.26.3", policy: "local", want: "go1.26.3"},
		"vendor suffix":    {installed: "go1.26.3 (Red Hat)", goLine: "1.26", want: "go1.26.3"},
		"older patch":      {installed: "go1.26.0", goLine: "1.26.3", want: "go1.26.8"},
		"older minor":      {installed: "go1.26.8", goLine: "1.27.0", want: "go1.27.3"},
		"newer checkout":   {installed: "go1.26.0", goLine: "1.99", want: "go1.99.0"},
		"cannot switch":    {installed: "go1.19.8", goLine: "1.26.3", says: "go1.19.8 is too old (need go1.26.3)"},
		"forbidden, local": {installed: "go1.26.0", goLine: "1.26.3", policy: "local", says: "GOTOOLCHAIN=local forbids"},
		"forbidden, path":  {installed: "go1.26.0", goLine: "1.26.3", policy: "path", says: "GOTOOLCHAIN=path forbids"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			m.write("go.version", c.installed)
			t.Setenv("GOTOOLCHAIN", c.policy)
			r := &nodeimage.Recipe{Env: m.env, Graphs: []nodeimage.GraphInput{{ModFile: []byte("go " + c.goLine), Packages: []string{"p"}}}}
			b := &sourceBuilder{job: &job{r: r}}
			if err := b.findToolchain(t.Context()); c.says != "" {
				wantError[*ToolchainError](t, err, c.says)
			} else if err != nil || r.Toolchain != c.want {
				t.Errorf("got %q, %v; want %q", r.Toolchain, err, c.want)
			}
		})
	}
}

func TestANewerKubernetesLeavesOtherComponentsToTheInstalledGo(t *testing.T) {
	t.Setenv("GOTOOLCHAIN", "auto")
	m := newMachine(t)
	m.write("go.version", "go1.26.8\n")
	spec := m.spec()
	spec.Kubernetes = "v1.38.0"
	b, err := newBuilder(t.Context(), m.resolve(spec), Options{CacheDir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	for graph, want := range map[string]string{"kubernetes": "go1.27.3", "containerd": "go1.26.8"} {
		if got := b.source.forGraph(*b.r.Graph(graph)).r.Toolchain; got != want {
			t.Errorf("%s is compiled with %s, not %s", graph, got, want)
		}
	}
	if got, err := CheckToolchain(t.Context(), m.env, true); err != nil || got.Selected != "go1.26.8" {
		t.Errorf("the default version needs %s: %v", got.Selected, err)
	}
}

// mountRecorder is a fake sandbox that records the mounts of its last run.
type mountRecorder struct{ mounts map[string]string }

func (s *mountRecorder) Run(_ context.Context, run SandboxRun) error {
	s.mounts = run.Mounts
	return nil
}

func TestBuildsUseTheDownloadedToolchain(t *testing.T) {
	m, sandbox := oldGo(t), &mountRecorder{}
	b := m.builder(Options{Sandbox: sandbox})
	toolchain := b.r.Toolchain
	for _, name := range []string{"containerd", "runc"} {
		if _, err := b.source.goBuild(t.Context(), b.r.Graph(name), nil); err != nil {
			t.Fatal(err)
		}
	}
	b.r.Toolchain = "" // a recipe that only copies files has no toolchain
	if _, err := b.source.moduleDir(t.Context(), b.r.Graph("containerd"), "m"); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"build", "list", "mod"} {
		if n := m.calls("go-env", command+" GOTOOLCHAIN="+toolchain); n == 0 || n != m.calls("go-env", command) {
			t.Errorf("go %s did not always run with %s", command, toolchain)
		}
	}
	if sandbox.mounts[m.path("modules/"+toolchain)] != sandboxGoroot {
		t.Errorf("the sandbox lacks %s: %v", toolchain, sandbox.mounts)
	}
}

func TestOfflineGo(t *testing.T) {
	m := oldGo(t)
	b := m.builder(Options{Offline: true})
	g := b.r.Graph("containerd")
	_, err := b.source.goBuild(t.Context(), g, nil)
	wantError[*ToolchainError](t, err, "offline mode forbids downloading "+b.r.Toolchain)
	_, err = CheckToolchain(t.Context(), m.env, true)
	wantError[*ToolchainError](t, err, "offline mode")

	m.write("modules/"+b.r.Toolchain+"/VERSION", "")
	if _, err := b.source.goBuild(t.Context(), g, nil); err != nil || m.calls("go-env", "build GOTOOLCHAIN="+b.r.Toolchain+" GOPROXY=off") != 1 {
		t.Errorf("no offline build with the cached toolchain: %v", err)
	}
	m.write("go.fails", "go: m: module lookup disabled by GOPROXY=off")
	_, err = b.source.moduleDir(t.Context(), g, "m")
	wantError[*nodeimage.CommandError](t, err, "offline mode forbids downloading the missing Go modules")
}

func TestToolchainDownloadFails(t *testing.T) {
	m := oldGo(t)
	t.Setenv("GOPROXY", "off")
	if got, err := CheckToolchain(t.Context(), m.env, false); err != nil || got.Selected == got.Installed {
		t.Errorf("the check must not download: %+v, %v", got, err)
	}
	b := m.builder(Options{})
	_, err := b.source.goBuild(t.Context(), b.r.Graph("containerd"), nil)
	wantError[*ToolchainError](t, err, "failed: go: toolchain not available")
}

func TestGoCommandTargetsTheRecipesOS(t *testing.T) {
	for system, want := range map[string]string{"": "linux", "darwin": "darwin"} {
		m := oldGo(t)
		b := m.builder(Options{})
		b.r.OS = system
		_, err := b.source.goBuild(t.Context(), b.r.Graph("containerd"), nil)
		if err != nil || m.calls("go-env", "build GOTOOLCHAIN="+b.r.Toolchain+" GOPROXY=proxy GOOS="+want) != 1 {
			t.Errorf("no build for %s: %v", want, err)
		}
	}
}

func TestBuildingOnAMac(t *testing.T) {
	defer func(system string) { hostOS = system }(hostOS)
	hostOS = "darwin"
	b := newMachine(t).builder(Options{})
	if _, err := b.source.goBuild(t.Context(), b.r.Graph("containerd"), nil); err != nil {
		t.Errorf("pure Go: %v", err)
	}
	_, err := b.source.goBuild(t.Context(), b.r.Graph("runc"), nil)
	wantError[*nodeimage.HostError](t, err, "compiling runc with cgo requires a Linux host")
	wantError[*nodeimage.HostError](t, b.fetcher.mmdebstrap(t.Context(), nodeimage.Root{}, nil, filepath.Join(t.TempDir(), "root.tar")), "requires a Linux host")
}

func TestGorootMounts(t *testing.T) {
	m := newMachine(t)
	for _, name := range []string{"lib/go-1/pkg/tool/compile", "share/go-1/src/go.mod", "share/go-1/pkg/include/textflag.h", "etc/go.env"} {
		m.write(name, "")
	}
	for link, target := range map[string]string{
		"lib/go":               "go-1",
		"lib/go-1/src":         "../../share/go-1/src",
		"lib/go-1/pkg/include": "../../../share/go-1/pkg/include",
		"lib/go-1/go.env":      m.path("etc/go.env"),
		"lib/go-1/doc":         "../../share/go-1/doc",
		"lib/go-1/tool":        "pkg/tool",
	} {
		if err := os.Symlink(target, m.path(link)); err != nil {
			t.Fatal(err)
		}
	}
	got, err := gorootMounts(m.path("lib/go"))
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		m.path("lib/go-1"):               "/usr/local/go",
		m.path("share/go-1/src"):         "/usr/share/go-1/src",
		m.path("share/go-1/pkg/include"): "/usr/share/go-1/pkg/include",
		m.path("etc/go.env"):             m.path("etc/go.env"),
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// TestTheGoThatBuildsKlusterBuildsItsDefaultImage matters where GOTOOLCHAIN=local, as it is after
// actions/setup-go.
func TestTheGoThatBuildsKlusterBuildsItsDefaultImage(t *testing.T) {
	own, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	have, err := requiredGo(nodeimage.GraphInput{ModFile: own})
	if err != nil {
		t.Fatal(err)
	}
	r, err := nodeimage.Resolve(t.Context(), nodeimage.Spec{Source: nodeimage.SourceRelease}, nodeimage.Env{})
	if err != nil {
		t.Fatal(err)
	}
	need, err := requiredGo(r.Graphs...)
	if err != nil || newerGo(have, need) != have {
		t.Errorf("go.mod allows %s, but the image needs %s: %v", have, need, err)
	}
}
