package nodeimage

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

func specWith(source, runtime, oci string) Spec {
	return Spec{Arch: "amd64", Source: source, Runtimes: []string{runtime}, Extra: []string{oci}}
}

func mustResolve(t *testing.T, spec Spec) *Recipe {
	t.Helper()
	recipe, err := Resolve(t.Context(), spec, Env{})
	if err != nil {
		t.Fatal(err)
	}
	return recipe
}

func TestSourceOfAChosenVersion(t *testing.T) {
	const crioURL = "https://storage.googleapis.com/cri-o/artifacts/cri-o.amd64."
	olderKubernetes := specWith(SourceAuto, "cri-o", "")
	olderKubernetes.Kubernetes = "v1.35.4"
	newerKubernetes := olderKubernetes
	newerKubernetes.Kubernetes = "v1.38.0"
	unavailable := olderKubernetes
	unavailable.Unavailable = []string{crioURL + "v1.35.6.tar.gz"}

	tests := []struct {
		name          string
		spec          Spec
		binary, want  string
		wantIsDefault bool
	}{
		{
			name: "another module path", spec: specWith(SourceModules, "containerd@1.7", ""),
			binary: "ctr", want: "module github.com/containerd/containerd@v1.7.36",
		},
		{
			name: "an unlisted release", spec: specWith(SourceRelease, "containerd@2.1.5", ""),
			binary: "containerd", want: "/v2.1.5/containerd-2.1.5-linux-amd64.tar.gz (upstream's checksum)",
		},
		{name: "a signed release", spec: specWith(SourceRelease, "", "runc@1.1.12"), binary: "runc", want: "/v1.1.12/runc.amd64 (sha256 signed"},
		{name: "a release whose key is revoked", spec: specWith(SourceRelease, "", "runc@1.1.4"), binary: "runc", want: "(sha256 pinned)"},
		{name: "Docker Engine", spec: specWith(SourceRelease, "cri-dockerd+docker@27", ""), binary: "dockerd", want: "docker-27.3.1.tgz (sha256 pinned)"},
		{
			name: "the default's minor version", spec: specWith(SourceRelease, "containerd@2.4", ""),
			binary: "containerd", want: "(sha256 pinned)", wantIsDefault: true,
		},
		{name: "the old shims", spec: specWith(SourceRelease, "containerd@1.7", ""), binary: "containerd-shim-runc-v1", want: "containerd-1.7.36-linux"},
		{name: "a current crun", spec: specWith(SourceRelease, "", ""), binary: "crun", want: "/1.28/crun-1.28-linux-amd64", wantIsDefault: true},
		{name: "crun with a patch number", spec: specWith(SourceRelease, "", "crun@1.29"), binary: "crun", want: "/1.29.1/crun-1.29.1-linux-amd64"},
		{name: "Debian's crun", spec: specWith(SourceRelease, "", "crun@1.8"), binary: "crun", want: "debian"},
		{name: "CRI-O follows Kubernetes", spec: olderKubernetes, binary: "crio", want: crioURL + "v1.35.6", wantIsDefault: true},
		{name: "also a newer one", spec: newerKubernetes, binary: "crio", want: crioURL + "v1.38.0", wantIsDefault: true},
		{name: "unless that release is unavailable", spec: unavailable, binary: "crio", want: crioURL + "v1.36.1", wantIsDefault: true},
		{name: "or kluster compiles", spec: specWith(SourceModules, "cri-o", ""), binary: "crio", want: "cri-o@v1.36.1", wantIsDefault: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			recipe := mustResolve(t, tt.spec)
			if got := recipe.Program(tt.binary).Source; !strings.Contains(got, tt.want) {
				t.Errorf("got the source %q, want %q", got, tt.want)
			}
			if got := recipe.ChosenVersions; (len(got) == 0) != tt.wantIsDefault {
				t.Errorf("got the chosen versions %v, want none: %t", got, tt.wantIsDefault)
			}
		})
	}
}

func TestDownloadsAndSourceBuildsHaveTheSameDefaults(t *testing.T) {
	// releases.yaml has the reasons.
	wantDifferent := []string{"cri-dockerd", "crun"}
	spec := Spec{Arch: "amd64", Runtimes: cri.Names(), Source: SourceRelease}
	downloaded := mustResolve(t, spec)
	spec.Source = SourceModules
	compiled := mustResolve(t, spec)

	for _, download := range downloaded.Programs {
		built := strings.TrimSuffix(compiled.Program(download.Name).Version, "+kluster")
		if built != download.Version && !slices.Contains(wantDifferent, download.Name) {
			t.Errorf("%s: got %s from a download and %s from source, want the same", download.Name, download.Version, built)
		}
	}
}

func TestTheListedDefaultsAreTheBuiltOnes(t *testing.T) {
	catalog, err := LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	binaries := map[string]string{cri.CRIO: "crio", cri.Docker: "dockerd"}
	for _, source := range []string{SourceRelease, SourceModules} {
		recipe := mustResolve(t, Spec{Arch: "amd64", Runtimes: cri.Names(), Source: source})
		for _, product := range cri.Products() {
			listed := catalog.DefaultVersion(product, source)
			if !slices.Contains(catalog.KnownRuntimes()[product], listed) {
				t.Errorf("%s from %s: got the default %s, which is not listed", product, source, listed)
			}

			binary, isRenamed := binaries[product]
			if !isRenamed {
				binary = product
			}
			built := recipe.Program(binary)
			if built.Kind != KindDebian && cri.FindVersion(built.Version) != listed {
				t.Errorf("%s from %s: got %s, want the listed %s", product, source, built.Version, listed)
			}
		}
	}
}

func TestVersionsThatAreRefused(t *testing.T) {
	tests := []struct {
		name string
		spec Spec
		want string
	}{
		{"an unknown minor version", specWith(SourceRelease, "containerd@1.9", ""), "unknown version containerd@1.9"},
		{"a release without a checksum", specWith(SourceRelease, "cri-dockerd+docker@27.5.1", ""), "docker-27.5.1.tgz to the file in KLUSTER_PINS"},
		{"a crun without a checksum", specWith(SourceRelease, "", "crun@1.21.0"), "crun-1.21-linux-amd64 to the file in KLUSTER_PINS"},
		{"a current crun from source", specWith(SourceModules, "", "crun@1.29"), "these versions can be compiled: v1.8.1"},
		{"unpinned modules", specWith(SourceModules, "containerd@1.7.27", ""), "can be downloaded but not compiled"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, err := Resolve(t.Context(), tt.spec, Env{})
			if got := fmt.Sprintf("%T: %[1]v", err); !strings.Contains(got, "SpecError") || !strings.Contains(got, tt.want) {
				t.Errorf("got %s, want a SpecError with %q", got, tt.want)
			}
		})
	}
}

// Releases embed kluster's own binaries, so a user without Go can choose any version.
func TestAChosenDownloadCompilesNothingMore(t *testing.T) {
	packages := func(r *Recipe) []string {
		var all []string
		for _, g := range r.Graphs {
			all = append(all, g.Name+g.Version+fmt.Sprint(g.Packages))
		}
		return all
	}
	want := packages(mustResolve(t, specWith(SourceRelease, "containerd", "")))
	got := packages(mustResolve(t, specWith(SourceRelease, "containerd@1.7", "runc@1.2")))
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("Go builds (-want +got):\n%s", diff)
	}
}

func TestEveryKnownVersionResolves(t *testing.T) {
	catalog, err := LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	for _, product := range cri.Products() {
		for _, version := range catalog.KnownRuntimes()[product] {
			text := cri.Text(cri.OwnerOf(product), cri.Versions{product: version})
			t.Run(text, func(t *testing.T) {
				spec := specWith(SourceRelease, text, "")
				if slices.Contains(cri.OCIProducts(), product) {
					spec = specWith(SourceRelease, "", text)
				}
				for _, spec.Arch = range []string{"amd64", "arm64"} {
					mustResolve(t, spec)
				}
				if slices.Contains(catalog.CompilableVersions(product), version) {
					spec.Source = SourceModules
					mustResolve(t, spec)
				}
			})
		}
	}
}

func TestOnlyFoldersNeedNoOtherDownload(t *testing.T) {
	spec := specWith(SourceRelease, "cri-o", "")
	spec.OnlyFolders = []string{ProgramFolder("cri-o")}

	recipe := mustResolve(t, spec)

	got := xslices.Map(recipe.Programs, func(p Program) string { return p.Name })
	if want := []string{"crio", "kluster-images", "pinns"}; !slices.Equal(got, want) || len(recipe.Images) > 0 {
		t.Errorf("got the binaries %q and %d images, want only %q", got, len(recipe.Images), want)
	}
}
