package build

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/mod/sumdb/dirhash"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/testutil/testbed"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

func manifestOf(t *testing.T, img v1.Image) (m nodespec.Manifest) {
	t.Helper()
	config, err := img.ConfigFile()
	if err == nil {
		err = json.Unmarshal([]byte(config.Config.Labels[nodespec.LabelManifest]), &m)
	}
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func (n *internet) fail(kind testbed.Kind, path string) {
	n.bed.Inject(testbed.Fault{Kind: kind, Count: testbed.Always, Path: regexp.MustCompile(path)})
}

func (n *internet) withoutUpstream(opts Options) Options {
	n.t.Helper()
	var err error
	opts.Downloads.Upstream, err = download.ParseUpstream("off")
	n.must(err)
	return opts
}

func TestAReleaseAssemblesANodeWithoutCompiling(t *testing.T) {
	n := newInternet(t)
	spec := n.publishNode("v1.36.3")
	_, img, err := Make(t.Context(), spec, n.released())
	n.must(err)
	got := files(t, img)
	for name, want := range map[string]string{
		"opt/kluster/programs/kubelet/kubelet":           "kubelet",
		"opt/kluster/programs/runc/runc":                 "runc",
		"opt/kluster/programs/kluster-node/kluster-node": "carried kluster-node",
		"opt/cni/bin/ptp":                                "ptp",
		"opt/kluster/programs/crun/crun":                 "crun",
		"usr/share/doc/systemd/copyright":                "LGPL",
		"usr/share/doc/systemd/NEWS":                     "",
	} {
		if got[name] != want {
			t.Errorf("%s: got %q, want %q", name, got[name], want)
		}
	}
	if notices := got["usr/share/doc/kluster/THIRD_PARTY_NOTICES"]; !strings.Contains(notices, "kubelet") {
		t.Errorf("notices: %q", notices)
	}
	if n.calls("go", "build")+n.calls("mmdebstrap", "-") > 0 || len(n.report.notes) > 0 {
		t.Errorf("something was built on the host; notes: %q", n.report.notes)
	}
	if !regexp.MustCompile(`^\[=+\] [\d.]+\w*B/[\d.]+\w*B$`).MatchString(n.report.detail) {
		t.Errorf("the last progress was %q", n.report.detail)
	}
	for _, record := range manifestOf(t, img).Images {
		id, err := n.images[record.Ref].ConfigName()
		if err != nil || record.ID != id.String() || record.Upstream == "" {
			t.Errorf("%+v is not upstream's image %s: %v", record, id, err)
		}
	}

	offline := n.released()
	offline.Offline, offline.Downloads.Offline = true, true
	_, again, err := Make(t.Context(), spec, offline)
	n.must(err)
	if diff := cmp.Diff(diffIDs(t, img), diffIDs(t, again)); diff != "" {
		t.Errorf("offline, the cache gives another image: %s", diff)
	}
}

func TestNothingIsCompiledWhileUpstreamAnswers(t *testing.T) {
	for name, path := range map[string]string{"binary": "crictl", "image": "/coredns/coredns/", "Debian": "/library/debian/"} {
		t.Run(name, func(t *testing.T) {
			n := newInternet(t)
			spec := n.publishNode("v1.36.3")
			n.fail(testbed.NotFound, path)
			if _, _, err := Make(t.Context(), spec, n.released()); !errors.Is(err, download.ErrNotFound) {
				t.Errorf("got %v", err)
			}
			if n.calls("go", "build")+n.calls("mmdebstrap", "-") > 0 {
				t.Error("it fell back to a source build")
			}
			n.bed.Heal()
			_, _, err := Make(t.Context(), spec, n.released())
			n.must(err)
		})
	}
}

func TestWithDownloadsOffOnlyWhatTheCacheLacksIsCompiled(t *testing.T) {
	n := newInternet(t)
	spec := n.publishNode("v1.36.3")
	n.fail(testbed.NotFound, "crictl|/coredns/coredns/")
	_, _, err := Make(t.Context(), spec, n.released())
	if hints := strings.Join(failure.Hints(err), ""); !strings.Contains(hints, "KLUSTER_UPSTREAM=off") {
		t.Errorf("%v has the hints %q", err, hints)
	}
	r, img, err := Make(t.Context(), spec, n.withoutUpstream(n.released()))
	n.must(err)
	got := files(t, img)
	if got["usr/local/bin/crictl"] != "sigs.k8s.io/cri-tools/cmd/crictl\n" || got["opt/kluster/programs/kubelet/kubelet"] != "kubelet" || n.calls("go", "build") != 2 {
		t.Errorf("crictl is %q after %d builds", got["usr/local/bin/crictl"], n.calls("go", "build"))
	}
	if notes := n.report.notes; len(notes) != 1 || !regexp.MustCompile(`^compiling cri-tools, coredns, which takes about 5 minutes .*KLUSTER_UPSTREAM is off`).MatchString(notes[0]) {
		t.Errorf("notes: %q", notes)
	}
	// Later commands use the manifest to recognize that this kluster version built the image.
	spec.Unavailable, spec.Pins = manifestOf(t, img).Unavailable, n.pins
	if again := n.resolve(spec).Ref(); again != r.Ref() {
		t.Errorf("%s resolves to %s", r.Ref(), again)
	}

	spec = nodeimage.Spec{Kubernetes: spec.Kubernetes, Source: nodeimage.SourceRelease}
	if _, _, err := Make(t.Context(), spec, n.withoutUpstream(n.released())); !errors.Is(err, download.ErrOffline) {
		t.Errorf("a build from releases fell back: %v", err)
	}
}

// cancelAt cancels a build when one of its steps starts.
type cancelAt struct {
	step   string
	cancel context.CancelFunc
}

func (c cancelAt) Progress(int64, int64) {}

func (c cancelAt) Start(step string, _ time.Duration) func(error) {
	if step == c.step {
		c.cancel()
	}
	return func(error) {}
}

func TestCompilingStartsBeforeTheDownloadsEnd(t *testing.T) {
	n := newInternet(t)
	spec := n.publishNode("v1.36.3")
	n.fail(testbed.Stall, "/kubelet$")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	opts := n.options()
	opts.Progress = cancelAt{step: "compiling kluster-node", cancel: cancel}

	_, _, err := Make(ctx, spec, opts)
	if !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want a build that was canceled while it compiled", err)
	}
}

func TestWithoutUpstreamTheSourceBuildIsUsed(t *testing.T) {
	n := newInternet(t)
	r, _, err := Make(t.Context(), nodeimage.Spec{Kubernetes: "v1.36.3"}, n.withoutUpstream(n.options()))
	n.must(err)
	if want := n.resolve(n.spec()).Ref(); r.Ref() != want || n.calls("mmdebstrap", "-") != len(r.Roots) {
		t.Errorf("got %s after %d runs of mmdebstrap, want %s", r.Ref(), n.calls("mmdebstrap", "-"), want)
	}
	if notes := n.report.notes; len(notes) != 1 || !strings.HasPrefix(notes[0], "compiling kubernetes, ") || !strings.Contains(notes[0], "KLUSTER_UPSTREAM is off") {
		t.Errorf("notes: %q", notes)
	}
}

func TestAMissingDownloadWithoutGoNamesBothCauses(t *testing.T) {
	n := newInternet(t)
	spec := n.publishNode("v1.36.3")
	n.env.Go = n.path("no-go")
	_, _, err := Make(t.Context(), spec, n.withoutUpstream(n.released()))
	if !errors.Is(err, download.ErrOffline) || !errors.As(err, new(*ToolchainError)) || failure.Code(err) != failure.CodeHost {
		t.Errorf("exit status %d: %v", failure.Code(err), err)
	}
}

func TestWrongBytesAreNeverReplacedByCompiling(t *testing.T) {
	for name, path := range map[string]string{
		"binary": "/kubelet$", "archive": "cni-plugins", "image layer": "/pause/blobs/", "Debian package": `\.deb$`, "package list": "by-hash",
	} {
		t.Run(name, func(t *testing.T) {
			n := newInternet(t)
			spec := n.publishNode("v1.36.3")
			n.fail(testbed.Corrupt, path)
			if _, _, err := Make(t.Context(), spec, n.released()); !errors.As(err, new(*download.ChecksumError)) {
				t.Errorf("got %v", err)
			}
			if n.calls("go", "build")+n.calls("mmdebstrap", "-") > 0 {
				t.Error("it fell back to a source build")
			}
			n.bed.Heal()
			_, _, err := Make(t.Context(), spec, n.released())
			n.must(err)
		})
	}
}

func TestAVersionOutsideTheTable(t *testing.T) {
	const etcd = "registry.k8s.io/etcd:3.6.99-1"
	for version, want := range map[string]struct{ url, apiserver, from string }{
		"v1.36.1":      {"release/v1.36.1", "registry.k8s.io/kube-apiserver:v1.36.1", "registry.k8s.io/kube-apiserver:v1.36.1"},
		"v1.38.0-rc.1": {"release/v1.38.0-rc.1", "registry.k8s.io/kube-apiserver:v1.38.0-rc.1", "registry.k8s.io/kube-apiserver:v1.38.0-rc.1"},
		"v1.38.0-alpha.0.7+0123abcd": {
			"ci/v1.38.0-alpha.0.7+0123abcd", "registry.k8s.io/kube-apiserver:v1.38.0-alpha.0.7_0123abcd", "gcr.io/k8s-staging-ci-images/kube-apiserver:v1.38.0-alpha.0.7_0123abcd",
		},
	} {
		t.Run(version, func(t *testing.T) {
			n := newInternet(t)
			spec := n.publishNode(version)
			n.publishImage(etcd, false)
			n.sandbox.answers["kubeadm"] = want.apiserver + "\n" + etcd + "\n"
			r, img, err := Make(t.Context(), spec, n.released())
			n.must(err)
			m := manifestOf(t, img)
			var refs []string
			for _, record := range m.Images {
				refs = append(refs, record.Ref)
			}
			if m.Kubernetes != version || strings.Contains(r.Ref(), "+") || !slices.Contains(refs, etcd) || !slices.Contains(refs, want.apiserver) || n.images[want.from] == nil {
				t.Errorf("%s has Kubernetes %s and %q", r.Ref(), m.Kubernetes, refs)
			}
			if got, want := r.Program("kubelet").Source, "release https://dl.k8s.io/"+want.url+"/bin/linux/amd64/kubelet (upstream's checksum)"; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
			archive, err := PreloadedAs(t.Context(), spec, refs, n.released())
			n.must(err)
			if diff := cmp.Diff(m.Images, archive.Images()); diff != "" {
				t.Errorf("an upgrade would load other images: %s", diff)
			}
		})
	}
}

func TestAVersionThatDoesNotExist(t *testing.T) {
	n := newInternet(t)
	_, _, err := Make(t.Context(), nodeimage.Spec{Kubernetes: "v1.36.99"}, n.released())
	if !errors.Is(err, download.ErrNotFound) || failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), "check that Kubernetes v1.36.99 exists") {
		t.Errorf("exit status %d: %v", failure.Code(err), err)
	}
}

func TestAnOwnBinaryReplacesOnlyItsImage(t *testing.T) {
	m := newMachine(t)
	r := m.resolve(nodeimage.Spec{Source: nodeimage.SourceAuto, Overrides: map[string]string{"coredns": m.write("coredns", "mine")}})
	for _, img := range r.Images {
		if assembled := img.Upstream == ""; assembled != (nodeimage.ShortName(img.Ref) == "coredns") {
			t.Errorf("%s is pulled from %q", img.Ref, img.Upstream)
		}
	}
}

func TestSuiteAndKubectlAreDownloadedForTheHost(t *testing.T) {
	for _, c := range []struct{ os, arch, exe string }{{"linux", "amd64", ""}, {"darwin", "arm64", ""}, {"windows", "amd64", ".exe"}} {
		n := newInternet(t)
		n.env.Go = n.path("no-go")
		spec := nodeimage.Spec{Kubernetes: "v1.36.3", Source: nodeimage.SourceAuto, OS: c.os, Arch: c.arch}
		x, err := resolveSuite(t.Context(), spec, e2eTable, n.env)
		n.must(err)
		n.publish(x.R)
		s, err := MakeSuite(t.Context(), SuiteSpec{Kubernetes: "v1.36.3", OS: c.os, Arch: c.arch}, n.options())
		n.must(err)
		for part, file := range map[string]string{PartTests: "e2e.test" + c.exe, "ginkgo": "ginkgo" + c.exe, "kubectl": "kubectl" + c.exe, PartSpecs: PartSpecs} {
			if text, err := os.ReadFile(s.Path(part)); string(text) != part || filepath.Base(s.Path(part)) != file {
				t.Errorf("%s: %s holds %q: %v", c.os, s.Path(part), text, err)
			}
		}
		file, err := Kubectl(t.Context(), spec, n.options())
		n.must(err)
		if text, _ := os.ReadFile(file); string(text) != "kubectl" {
			t.Errorf("%s: kubectl is %q", c.os, text)
		}
		for _, want := range []string{"/kubernetes-test-" + c.os + "-" + c.arch + ".tar.gz", "/bin/" + c.os + "/" + c.arch + "/kubectl" + c.exe} {
			if !slices.Contains(n.bed.Requests(), "/dl.k8s.io/release/v1.36.3"+want) {
				t.Errorf("no request for %s: %q", want, n.bed.Requests())
			}
		}
	}
}

func TestNodeSuiteIsDownloadedForTheNodes(t *testing.T) {
	n := newInternet(t)
	n.env.Go = n.path("no-go")
	spec := nodeimage.Spec{Kubernetes: "v1.36.3", Source: nodeimage.SourceAuto, Arch: "arm64"}
	x, err := resolveSuite(t.Context(), spec, nodeTable, n.env)
	n.must(err)
	n.publish(x.R)
	opts := n.options()
	opts.Arch = "arm64"

	s, err := MakeNodeSuite(t.Context(), SuiteSpec{Kubernetes: "v1.36.3"}, opts)
	n.must(err)

	for _, part := range []string{PartNodeTests, "ginkgo"} {
		if text, err := os.ReadFile(s.Path(part)); string(text) != part {
			t.Errorf("%s holds %q (error: %v), want %s", s.Path(part), text, err, part)
		}
	}
	if want := "/dl.k8s.io/release/v1.36.3/kubernetes-test-linux-arm64.tar.gz"; !slices.Contains(n.bed.Requests(), want) {
		t.Errorf("got the requests %q, want %s", n.bed.Requests(), want)
	}
}

func TestAddonImagesAreDownloaded(t *testing.T) {
	n := newInternet(t)
	n.env.Go = n.path("no-go")
	refs, err := OnDemandImages()
	n.must(err)
	ref := refs["metrics-server"]
	n.publishImage(ref, true)
	archive, err := OnDemand(t.Context(), []string{ref}, n.options())
	n.must(err)
	if got := archive.Images(); len(got) != 1 || got[0].Upstream != "sha256:"+n.pins[ref] {
		t.Errorf("got %+v", got)
	}
}

func TestModuleFilesAreDownloadedAndVerified(t *testing.T) {
	const url = publicModuleProxy + "example.com/!addon/@v/v1.0.0.zip"
	n := newInternet(t)
	n.env.Go = n.path("no-go")
	good := moduleZip(t, "example.com/Addon@v1.0.0", map[string]string{"deploy/a.yaml": "a", "deploy/b.txt": "b"})
	sum, err := dirhash.HashZip(n.write("good.zip", good), dirhash.Hash1)
	n.must(err)
	g := &nodeimage.GraphInput{
		Name: "addon", Modules: []string{"example.com/Addon"},
		ModFile: []byte("module m\nrequire example.com/Addon v1.0.0\n"), SumFile: []byte("example.com/Addon v1.0.0 " + sum + "\n"),
	}
	b, err := newBuilder(t.Context(), &nodeimage.Recipe{Env: n.env}, n.options())
	n.must(err)
	n.add(url, moduleZip(t, "example.com/Addon@v1.0.0", map[string]string{"deploy/a.yaml": "evil"}))
	if _, err := b.moduleFiles(t.Context(), g, "", "deploy/*.yaml"); !errors.As(err, new(*download.ChecksumError)) {
		t.Errorf("got %v", err)
	}
	n.add(url, good)
	dir, err := b.moduleFiles(t.Context(), g, "", "deploy/*.yaml")
	n.must(err)
	if texts, err := readFiles(dir); err != nil || len(texts) != 1 || string(texts[0]) != "a" {
		t.Errorf("got %q, %v", texts, err)
	}
}

// TestEveryUpstreamComponentIsDownloadable checks that a released kluster binary does not need to
// compile anything.
func TestEveryUpstreamComponentIsDownloadable(t *testing.T) {
	c, err := nodeimage.LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	extra := slices.Concat(nodeimage.HelperLayers, nodeimage.ProgramLayers)
	files := map[string]string{}
	for _, version := range c.Versions() {
		for _, arch := range []string{"amd64", "arm64"} {
			spec := nodeimage.Spec{Kubernetes: version, Arch: arch, Source: nodeimage.SourceRelease, Extra: extra, Runtimes: []string{"containerd", "cri-dockerd", "cri-o"}}
			r, err := nodeimage.ResolveFrom(t.Context(), c, spec, nodeimage.Env{})
			if err != nil {
				t.Fatal(err)
			}
			for _, p := range r.Programs {
				if (p.Kind == nodeimage.KindModule || p.Kind == nodeimage.KindC) && !strings.HasPrefix(p.Name, "kluster-") {
					t.Errorf("%s %s: %s is compiled", version, arch, p.Name)
				}
				if other, seen := files[p.Digest]; p.Digest != "" && seen && other != p.URL {
					t.Errorf("%s and %s have the same pin", other, p.URL)
				}
				files[p.Digest] = p.URL
			}
			if r.Base.Digest == "" {
				t.Error("the base image is not pinned")
			}
		}
	}
}

func TestAnUnverifiableReleaseIsRefused(t *testing.T) {
	for name, pins := range map[string]map[string]string{
		"no pin":               nil,
		"another version":      {"v1.0.0/amd64": sumOf("x")},
		"another architecture": {"v1.36.3/arm64": sumOf("x")},
		"another binary":       {"v1.36.3/amd64/kubectl": sumOf("x")},
	} {
		c, err := nodeimage.LoadCatalog()
		if err != nil {
			t.Fatal(err)
		}
		c.Release("kubernetes").SHA256, c.Release("kubernetes").Checksums = pins, ""
		_, err = nodeimage.ResolveFrom(t.Context(), c, nodeimage.Spec{Kubernetes: "v1.36.3", Arch: "amd64", Source: nodeimage.SourceRelease}, nodeimage.Env{})
		if failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), "cannot verify the release of kubelet v1.36.3") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestStandInOfMetalLBHasUpstreamsTools(t *testing.T) {
	m := newMachine(t)
	for _, img := range m.resolve(m.spec()).Images {
		if nodeimage.ShortName(img.Ref) != "speaker" {
			continue
		}
		var paths []string
		for _, f := range img.Files {
			paths = append(paths, f.Path)
		}
		if diff := cmp.Diff([]string{"/speaker", "/cp-tool", "/frr-metrics", "/frr-reloader.sh"}, paths); diff == "" {
			return
		}
	}
	t.Error("upstream's FRR manifests would not start")
}

// TestWithoutGoOrCarriedBinaries checks that the error is ErrUnavailable only if upstream is the
// root cause, because callers then substitute another version.
func TestWithoutGoOrCarriedBinaries(t *testing.T) {
	n := newInternet(t)
	n.env.Go = n.path("no-go")
	spec := nodeimage.Spec{Kubernetes: "v1.36.1"}
	if _, _, err := Make(t.Context(), spec, n.options()); !errors.Is(err, download.ErrUnavailable) {
		t.Errorf("without upstream: %v", err)
	}
	n.publishNode(spec.Kubernetes)
	if _, _, err := Make(t.Context(), spec, n.options()); !errors.As(err, new(*ToolchainError)) || errors.Is(err, download.ErrUnavailable) {
		t.Errorf("with upstream: %v", err)
	}
}

func TestTheSandboxImageNamesItsPlatform(t *testing.T) {
	b := job{r: &nodeimage.Recipe{Arch: "arm64"}}
	img, err := b.sandboxImage()
	if err != nil {
		t.Fatal(err)
	}
	config, err := img.ConfigFile()
	if err != nil || config.Platform().String() != "linux/arm64" {
		t.Errorf("got %v, %v", config.Platform(), err)
	}
}

// TestTheDefaultImageNeedsOnlyPinnedFiles keeps a first create from depending on a checksum file.
func TestTheDefaultImageNeedsOnlyPinnedFiles(t *testing.T) {
	for _, arch := range []string{"amd64", "arm64"} {
		r, err := nodeimage.Resolve(t.Context(), nodeimage.Spec{Source: nodeimage.SourceRelease, Arch: arch}, nodeimage.Env{})
		if err != nil {
			t.Fatal(err)
		}
		for _, p := range r.Programs {
			if p.Kind == nodeimage.KindRelease && p.Digest == "" {
				t.Errorf("%s has no pinned checksum", p.URL)
			}
		}
	}
}
