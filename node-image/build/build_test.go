package build

import (
	"archive/tar"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

func (m *machine) build(spec nodeimage.Spec, cache string) (v1.Image, nodespec.Manifest, *fakeSandbox, *progressLog) {
	m.t.Helper()
	sandbox, log := &fakeSandbox{}, &progressLog{}
	img, manifest, err := Build(context.Background(), m.resolve(spec), Options{CacheDir: cache, Sandbox: sandbox, Progress: log})
	if err != nil {
		m.t.Fatal(err)
	}
	return img, manifest, sandbox, log
}

func diffIDs(t *testing.T, img v1.Image) []string {
	t.Helper()
	config, err := img.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, d := range config.RootFS.DiffIDs {
		out = append(out, d.String())
	}
	return out
}

// files maps each path in an image to the file's content or the link's target. Later layers
// override earlier ones.
func files(t *testing.T, img v1.Image) map[string]string {
	t.Helper()
	layers, err := img.Layers()
	if err != nil {
		t.Fatal(err)
	}
	out := map[string]string{}
	for _, l := range layers {
		r, err := l.Uncompressed()
		if err != nil {
			t.Fatal(err)
		}
		tr := tar.NewReader(r)
		for {
			h, err := tr.Next()
			if errors.Is(err, io.EOF) {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			text, err := io.ReadAll(tr)
			if err != nil {
				t.Fatal(err)
			}
			out[h.Name] = string(text) + h.Linkname
		}
		r.Close()
	}
	return out
}

func TestBuildMakesANode(t *testing.T) {
	m := newMachine(t)
	img, manifest, sandbox, log := m.build(m.spec(), t.TempDir())
	got := files(t, img)
	for name, want := range map[string]string{
		"usr/bin/kubectl":                                "/opt/kluster/programs/kubelet/kubectl",
		"usr/bin/kubelet":                                "/opt/kluster/programs/kubelet/kubelet",
		"usr/local/bin/containerd":                       "/opt/kluster/programs/containerd/containerd",
		"opt/kluster/programs/crun/crun":                 "crun\n",
		"opt/kluster/programs/crun/libyajl":              "yajl\n",
		"usr/local/sbin/runc":                            "/opt/kluster/programs/runc/runc",
		"opt/kluster/programs/kubelet/kubelet":           "k8s.io/kubernetes/cmd/kubelet\n",
		"opt/kluster/programs/containerd/containerd":     "github.com/containerd/containerd/v2/cmd/containerd\n",
		"opt/kluster/programs/runc/runc":                 "build-runc",
		"opt/cni/bin/ptp":                                "github.com/containernetworking/plugins/plugins/main/ptp\n",
		"opt/cni/bin/kluster-ipam":                       "/usr/local/sbin/kluster-oci",
		"usr/local/sbin/kluster-oci":                     "/opt/kluster/programs/kluster-node/kluster-oci",
		"usr/local/sbin/kluster-oci-crun":                "kluster-oci",
		nodespec.NodeBinary[1:]:                          "/opt/kluster/programs/kluster-node/kluster-node",
		"opt/kluster/programs/kluster-node/kluster-node": "./kluster-node\n",
		"etc/machine-id":                                 "",
		"etc/systemd/system/haproxy.service":             "/dev/null",
	} {
		if text, ok := got[name]; !ok || text != want {
			t.Errorf("%s: got %q, %v; want %q", name, text, ok, want)
		}
	}
	for _, name := range []string{"etc/apt/sources.list", "opt/kluster/store/containerd/tmpmounts/x", "usr/local/bin/crio", "usr/local/bin/dockerd"} {
		if _, ok := got[name]; ok {
			t.Errorf("%s is in the image", name)
		}
	}
	if index := got["opt/kluster/store/containerd/io.containerd.metadata.v1.bolt/meta.db"]; !strings.Contains(index, "registry.k8s.io/kube-apiserver:v1.36.3") {
		t.Errorf("store was made from %q", index)
	}
	slices.Sort(sandbox.runs)
	if diff := cmp.Diff([]string{"build-pause", "build-runc", "store-containerd"}, sandbox.runs); diff != "" {
		t.Error(diff)
	}
	if log.done != log.total || log.total == 0 {
		t.Errorf("progress ended at %d of %d", log.done, log.total)
	}
	checkLabels(t, img, manifest)
}

func checkLabels(t *testing.T, img v1.Image, manifest nodespec.Manifest) {
	t.Helper()
	config, err := img.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	var label nodespec.Manifest
	if err := json.Unmarshal([]byte(config.Config.Labels[nodespec.LabelManifest]), &label); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(manifest, label); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]string{nodespec.NodeBinary, "init"}, config.Config.Entrypoint); diff != "" {
		t.Error(diff)
	}
	if got := config.Config.Labels[nodespec.LabelKubernetes]; got != "v1.36.3" {
		t.Errorf("label says Kubernetes %q", got)
	}
	if diff := cmp.Diff([]nodespec.PackageRecord{{Name: "systemd", Version: "252.1"}}, label.Packages); diff != "" {
		t.Error(diff)
	}
	want := map[string]string{"kubelet": "v1.36.3", "etcd": "v3.6.8", "pause": "3.10.2", "busybox-static": "1:1.37.0-6", "crun": "1.2-3"}
	for _, c := range label.Components {
		if v, ok := want[c.Name]; ok && v != c.Version {
			t.Errorf("%s has version %s, want %s", c.Name, c.Version, v)
		}
		delete(want, c.Name)
		if c.Name == "conmon" {
			t.Error("the manifest tells of CRI-O's conmon, which is not in the image")
		}
		if !strings.HasPrefix(c.Digest, "sha256:") || c.Source == "" {
			t.Errorf("record lacks something: %+v", c)
		}
	}
	if len(want) > 0 {
		t.Errorf("not in the manifest: %v", want)
	}
}

func TestBuildAgainDoesNothing(t *testing.T) {
	m, cache := newMachine(t), t.TempDir()
	first, _, _, _ := m.build(m.spec(), cache)
	builds, roots := m.calls("go", "build"), m.calls("mmdebstrap", "--format")
	second, _, sandbox, log := m.build(m.spec(), cache)
	if diff := cmp.Diff(diffIDs(t, first), diffIDs(t, second)); diff != "" {
		t.Error(diff)
	}
	if m.calls("go", "build") != builds || m.calls("mmdebstrap", "--format") != roots || len(sandbox.runs) > 0 || len(log.steps) > 0 {
		t.Errorf("something was made again: %v %v", sandbox.runs, log.steps)
	}
}

func TestBuildIsDeterministic(t *testing.T) {
	m := newMachine(t)
	first, _, _, _ := m.build(m.spec(), t.TempDir())
	second, _, _, _ := m.build(m.spec(), t.TempDir())
	if diff := cmp.Diff(diffIDs(t, first), diffIDs(t, second)); diff != "" {
		t.Error(diff)
	}
}

func TestOneComponentChangedIsOneLayer(t *testing.T) {
	for name, change := range map[string]func(*machine, *nodeimage.Spec){
		"kubelet": func(m *machine, s *nodeimage.Spec) {
			s.Overrides = map[string]string{"kubelet": m.write("own", "mine")}
		},
		"ptp": func(m *machine, s *nodeimage.Spec) { s.Overrides = map[string]string{"ptp": m.write("own", "mine")} },
		"kube-apiserver, which is in the store": func(m *machine, s *nodeimage.Spec) {
			s.Overrides = map[string]string{"kube-apiserver": m.write("own", "mine")}
		},
		"kluster-node": func(m *machine, s *nodeimage.Spec) {
			s.Overrides = map[string]string{"kluster-node": m.write("own", "mine")}
		},
	} {
		t.Run(name, func(t *testing.T) {
			m, cache := newMachine(t), t.TempDir()
			before, _, _, _ := m.build(m.spec(), cache)
			builds := m.calls("go", "build")
			spec := m.spec()
			change(m, &spec)
			after, _, _, _ := m.build(spec, cache)
			if m.calls("go", "build") != builds {
				t.Error("something was compiled again")
			}
			changed := 0
			old := diffIDs(t, before)
			for _, d := range diffIDs(t, after)[:len(old)-1] { // the last layer lists the versions
				if !slices.Contains(old, d) {
					changed++
				}
			}
			if changed != 1 {
				t.Errorf("%d layers changed", changed)
			}
		})
	}
}

// A container engine shares the layers of two images up to the first that differs.
func TestImagesShareTheLayersBelow(t *testing.T) {
	withKubelet := func(text string) func(*machine, *nodeimage.Spec) {
		return func(m *machine, s *nodeimage.Spec) { s.Overrides = map[string]string{"kubelet": m.write(text, text)} }
	}
	tests := []struct {
		name          string
		first, second func(*machine, *nodeimage.Spec)
		dir           string
	}{
		{
			name: "two runtimes share the kubelet", dir: nodeimage.ProgramFolder("kubelet"),
			first:  func(*machine, *nodeimage.Spec) {},
			second: func(_ *machine, s *nodeimage.Spec) { s.Runtimes = []string{"containerd@1.7"} },
		},
		{
			name: "two of the user's kubelets share the images", dir: nodeimage.StoreFolder("containerd"),
			first: withKubelet("one"), second: withKubelet("two"),
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			m, cache := newMachine(t), t.TempDir()
			first, second := m.spec(), m.spec()
			tt.first(m, &first)
			tt.second(m, &second)
			one, _, _, _ := m.build(first, cache)
			two, _, _, _ := m.build(second, cache)

			config, err := one.ConfigFile()
			if err != nil {
				t.Fatal(err)
			}
			var layers map[string]string
			if err := json.Unmarshal([]byte(config.Config.Labels[nodespec.LabelLayers]), &layers); err != nil {
				t.Fatal(err)
			}
			upTo := slices.Index(diffIDs(t, one), layers[tt.dir]) + 1
			if got, want := diffIDs(t, two)[:upTo], diffIDs(t, one)[:upTo]; upTo == 0 || !slices.Equal(got, want) {
				t.Errorf("got the layers %q up to %s, want %q", got, tt.dir, want)
			}
		})
	}
}

func TestBuildFailures(t *testing.T) {
	for name, c := range map[string]struct {
		says string
		want any
	}{
		"proxy not reachable": {"go: k8s.io/kubernetes@v1.36.3: Get \"https://proxy.example/\": dial tcp: lookup proxy.example: no such host", new(*download.NetworkError)},
		"proxy refuses":       {"reading https://proxy.example/x.info: 403 Forbidden\n\tserver response: no", new(*download.NetworkError)},
		"checksum":            {"verifying module: checksum mismatch\nSECURITY ERROR", new(*download.ChecksumError)},
		"disk full":           {"write /tmp/x: no space left on device", new(*nodeimage.DiskFullError)},
		"compiler":            {"x.go:1: syntax error", new(*nodeimage.CommandError)},
	} {
		t.Run(name, func(t *testing.T) {
			m, cache := newMachine(t), t.TempDir()
			r := m.resolve(m.spec())
			m.write("go.fails", c.says)
			log := &progressLog{}
			_, _, err := Build(context.Background(), r, Options{CacheDir: cache, Sandbox: &fakeSandbox{}, Progress: log})
			if err == nil || !errors.As(err, c.want) {
				t.Fatalf("got %T: %v", err, err)
			}
			if !strings.Contains(err.Error(), strings.SplitN(c.says, "\n", 2)[0]) {
				t.Errorf("error does not say why: %v", err)
			}
			if left, _ := filepath.Glob(filepath.Join(cache, "steps", "build-*")); len(left) > 0 {
				t.Errorf("half-made steps: %v", left)
			}
			if left, _ := os.ReadDir(filepath.Join(cache, "tmp")); len(left) > 0 {
				t.Errorf("left in tmp: %v", left)
			}
			if log.failed == 0 {
				t.Error("progress was not told")
			}
		})
	}
}

func TestBuildOnUnsupportedHost(t *testing.T) {
	for name, change := range map[string]func(*nodeimage.Env){
		"no mmdebstrap": func(e *nodeimage.Env) { e.Mmdebstrap = "/nowhere/mmdebstrap" },
		"no uidmap": func(e *nodeimage.Env) {
			e.Mmdebstrap = filepath.Join(t.TempDir(), "mmdebstrap")
			text := "#!/bin/sh\necho 'E: unable to pick chroot mode automatically (use --mode for manual selection)' >&2\nexit 25\n"
			if err := os.WriteFile(e.Mmdebstrap, []byte(text), 0o755); err != nil {
				t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			change(&m.env)
			_, _, err := Build(context.Background(), m.resolve(m.spec()), Options{CacheDir: t.TempDir(), Sandbox: &fakeSandbox{}})
			var host *nodeimage.HostError
			if !errors.As(err, &host) || !strings.Contains(err.Error(), "install the "+strings.TrimPrefix(name, "no ")+" package") {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestBuildNeedsAToolchain(t *testing.T) {
	for says, change := range map[string]func(*machine){
		"no Go toolchain":          func(m *machine) { m.env.Go = "/nowhere/go" },
		"go1.20.1 is too old":      func(m *machine) { m.write("go.version", "go1.20.1\n") },
		"unknown version \"1.20\"": func(m *machine) { m.write("go.version", "1.20\n") },
	} {
		m := newMachine(t)
		change(m)
		_, _, err := Build(t.Context(), m.resolve(m.spec()), Options{CacheDir: t.TempDir(), Sandbox: &fakeSandbox{}})
		if _, missing := errors.AsType[*ToolchainError](err); !missing || !strings.Contains(err.Error(), says) {
			t.Errorf("%s: got %T: %v", says, err, err)
		}
	}
}

func TestBuildCancelled(t *testing.T) {
	m := newMachine(t)
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	_, _, err := Build(ctx, m.resolve(m.spec()), Options{CacheDir: t.TempDir(), Sandbox: &fakeSandbox{}})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

// layerFiles lists the files in the layer with the given diff ID. Directory names end in a slash.
func layerFiles(t *testing.T, img v1.Image, diffID string) []string {
	t.Helper()
	hash, err := v1.NewHash(diffID)
	if err != nil {
		t.Fatal(err)
	}
	layer, err := img.LayerByDiffID(hash)
	if err != nil {
		t.Fatal(err)
	}
	r, err := layer.Uncompressed()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	var out []string
	tr := tar.NewReader(r)
	for {
		h, err := tr.Next()
		if errors.Is(err, io.EOF) {
			return out
		}
		if err != nil {
			t.Fatal(err)
		}
		if h.Typeflag != tar.TypeDir {
			out = append(out, h.Name)
		}
	}
}

// TestSingleLayerDirectories checks that each directory in the layers label exists only in the
// layer that the label names.
func TestSingleLayerDirectories(t *testing.T) {
	m := newMachine(t)
	img, _, _, _ := m.build(m.spec(), t.TempDir())
	config, err := img.ConfigFile()
	if err != nil {
		t.Fatal(err)
	}
	var label map[string]string
	if err := json.Unmarshal([]byte(config.Config.Labels[nodespec.LabelLayers]), &label); err != nil {
		t.Fatal(err)
	}
	want := map[string][]string{
		nodespec.StoreDir + "/containerd": {"opt/kluster/store/containerd/io.containerd.metadata.v1.bolt/meta.db"},
		"/opt/kluster/programs/kubelet":   {"opt/kluster/programs/kubelet/kubelet", "usr/bin/kubelet", "opt/kluster/programs/kubelet/kubectl", "usr/bin/kubectl"},
		"/opt/kluster/programs/kubeadm":   {"opt/kluster/programs/kubeadm/kubeadm", "usr/bin/kubeadm"},
		"/opt/kluster/programs/runc":      {"opt/kluster/programs/runc/runc", "usr/local/sbin/runc"},
		"/opt/kluster/programs/crun": {
			"opt/kluster/programs/crun/crun", "usr/bin/crun", "opt/kluster/programs/crun/libyajl", "usr/lib/x86_64-linux-gnu/libyajl.so.2",
		},
		"/opt/kluster/programs/kluster-node": {
			"opt/kluster/programs/kluster-node/kluster-node", "usr/local/bin/kluster-node",
			"opt/kluster/programs/kluster-node/kluster-oci", "usr/local/sbin/kluster-oci",
		},
		"/opt/kluster/programs/containerd": {
			"opt/kluster/programs/containerd/containerd", "usr/local/bin/containerd",
			"opt/kluster/programs/containerd/containerd-shim-runc-v2", "usr/local/bin/containerd-shim-runc-v2",
			"opt/kluster/programs/containerd/kluster-containerd", "usr/local/bin/kluster-containerd",
			"opt/kluster/programs/containerd/ctr", "usr/local/bin/ctr",
		},
	}
	got := map[string][]string{}
	for dir, diffID := range label {
		got[dir] = layerFiles(t, img, diffID)
		for _, other := range diffIDs(t, img) {
			if other == diffID {
				continue
			}
			for _, name := range layerFiles(t, img, other) {
				if strings.HasPrefix("/"+name, dir+"/") {
					t.Errorf("%s is in layer %s too", name, other)
				}
			}
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// The other tests build for amd64, which is a foreign architecture on some hosts.
func TestFakesBuildForAForeignArchitecture(t *testing.T) {
	m := newMachine(t)
	spec := m.spec()
	if runtime.GOARCH == spec.Arch {
		spec.Arch = "arm64"
	}
	d := &fetcher{job: &job{r: m.resolve(spec)}}
	if err := d.checkMmdebstrap(t.Context()); err != nil {
		t.Errorf("got %v, want the fake mmdebstrap to be accepted for %s", err, spec.Arch)
	}
}
