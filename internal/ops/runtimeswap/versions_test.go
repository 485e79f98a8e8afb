package runtimeswap

import (
	"archive/tar"
	"context"
	"fmt"
	"io"
	goruntime "runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/ops/imageparts"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

// imageWith describes an image whose containerd has a version, which counts as chosen unless it is a 2.4.
func imageWith(containerd string) nodespec.Manifest {
	m := nodespec.Manifest{
		Kubernetes: "v1.36.3", Runtimes: []string{cri.Containerd}, Arch: goruntime.GOARCH, ConfiguresVersions: true,
		Components: []nodespec.ComponentRecord{{Name: "containerd", Version: containerd}, {Name: "runc", Version: "v1.5.2"}, {Name: "crun"}},
	}
	if !cri.Matches("v2.4", containerd) {
		m.ChosenVersions = cri.Versions{cri.Containerd: containerd}
	}
	return m
}

func TestWhatASwapReplaces(t *testing.T) {
	earlierDefault := imageWith("v2.2.1")
	earlierDefault.ChosenVersions = nil
	oldDockerd := imageWith("v2.4.3")
	oldDockerd.Components = append(oldDockerd.Components, nodespec.ComponentRecord{Name: "cri-dockerd", Version: "v0.4.3"})
	upgraded := oldDockerd
	upgraded.Kubernetes = "v1.38.0"
	tests := []struct {
		name             string
		installed        nodespec.Manifest
		runtime, oci     string
		wantReplaced     []string
		wantFrom, wantTo string
	}{
		{
			"an older version", imageWith("v2.4.3"), "containerd@1.7", "",
			[]string{"containerd"},
			"containerd@2.4.3 with runc", "containerd@1.7.36 with runc",
		},
		{"a name means the default", imageWith("v1.7.36"), "containerd", "", []string{"containerd"}, "containerd@1.7.36 with runc", "containerd with runc"},
		{"any patch release matches", imageWith("v1.7.27"), "containerd@1.7", "crun", nil, "containerd@1.7.27 with runc", "containerd@1.7.27 with crun"},
		{"an earlier default stays", earlierDefault, "containerd", "crun", nil, "containerd with runc", "containerd with crun"},
		{"only runc", imageWith("v2.4.3"), "containerd", "runc@1.2", []string{"runc"}, "containerd with runc@1.5.2", "containerd with runc@1.2.9"},
		{"an earlier cri-dockerd stays", oldDockerd, "cri-dockerd", "", nil, "containerd with runc", "cri-dockerd with runc"},
		{
			"unless the kubelet cannot use it", upgraded, "cri-dockerd", "",
			[]string{"containerd", "cri-dockerd", "docker"},
			"containerd@2.4.3 with runc", "cri-dockerd with runc",
		},
		{"CRI-O leaves containerd alone", imageWith("v1.7.36"), "cri-o", "", nil, "containerd@1.7.36 with runc", "cri-o with runc"},
		{
			"Docker Engine gets the default containerd", imageWith("v1.7.36"), "cri-dockerd", "",
			[]string{"containerd", "cri-dockerd", "docker"},
			"containerd@1.7.36 with runc", "cri-dockerd with runc",
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			to, err := Options{Runtime: tt.runtime, OCIRuntime: tt.oci}.target()
			if err != nil {
				t.Fatal(err)
			}
			s := &swap{target: to, installed: tt.installed}

			current := choiceOf(t, cri.Containerd, "")
			current.Versions = nodeimages.VersionsOf(s.installed)
			s.setChoices(current)

			got, want := fmt.Sprint(s.replaced, s.from, " to ", s.to), fmt.Sprint(tt.wantReplaced, " ", tt.wantFrom, " to ", tt.wantTo)
			if got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

// newSwappingFrom returns a cluster with one node, and an image for each of the other versions of containerd.
func newSwappingFrom(t *testing.T, node nodespec.Manifest, others ...string) *swapping {
	t.Helper()
	t.Setenv("PATH", t.TempDir()) // a missing image must not be compiled
	s := newSwapping(t, nil)
	s.Fake.HostInfo.Arch = goruntime.GOARCH
	s.AddNode(t, "c-1", nodespec.RoleControlPlane, node)
	for _, version := range others {
		dirs := map[string][]providertest.File{}
		for _, layer := range []string{cri.Containerd, nodeimage.NodeLayer} {
			dirs[nodeimage.ProgramFolder(layer)] = []providertest.File{{Header: tar.Header{Name: layer + version, Typeflag: tar.TypeReg}}}
		}
		image := clustertest.LayeredImage(t, imageWith(version), dirs)
		if err := s.Fake.LoadImage(t.Context(), nodespec.ImageRepository+":"+version, image, nil); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func (s *swapping) installed(t *testing.T) nodespec.Manifest {
	t.Helper()
	nodes, err := s.Env.Select(t.Context(), provider.Selector{nodespec.LabelRole: string(nodespec.RoleControlPlane)})
	if err != nil {
		t.Fatal(err)
	}
	installed, err := imageparts.Manifest(t.Context(), nodes[0])
	if err != nil {
		t.Fatal(err)
	}
	return installed
}

func TestSwapOfAnEarlierReleasesNodeDownAndUp(t *testing.T) {
	earlier := imageWith("v2.4.2")
	earlier.ConfiguresVersions = false
	s := newSwappingFrom(t, earlier, "v1.7.36", "v2.4.3")

	for _, step := range []struct{ to, want, wantLost string }{
		{"containerd@1.7", "v1.7.36", "ports below 1024"},
		{"containerd", "v2.4.3", "more than 1,024 open files"},
	} {
		done, err := s.swap(t.Context(), Options{Runtime: step.to})
		if err != nil {
			t.Fatalf("to %s: %v", step.to, err)
		}
		want := imageWith(step.want)
		want.ConfiguresVersions = false
		if diff := cmp.Diff(want, s.installed(t)); diff != "" {
			t.Errorf("the node's software after the swap to %s (-want +got):\n%s", step.to, diff)
		}
		if got := strings.Join(done[0].LostDefaults, "; "); !strings.Contains(got, step.wantLost) {
			t.Errorf("to %s: got the lost defaults %q, want %q", step.to, got, step.wantLost)
		}
	}
}

func TestVersionSwapsThatAreRefused(t *testing.T) {
	own, newer := imageWith("v2.4.3"), imageWith("v2.4.3")
	own.Components[0].Source = nodeimage.SourceFile
	newer.Kubernetes = "v1.38.0"
	tests := []struct {
		name     string
		node     nodespec.Manifest
		to, want string
	}{
		{"an unknown version", imageWith("v2.4.3"), "containerd@1.9", "unknown version containerd@1.9"},
		{"the user's build", own, "containerd@1.7", "has your build of containerd"},
		{"a kubelet that cannot use it", newer, "cri-dockerd@0.3", "cri-dockerd 0.3.26 does not work with Kubernetes v1.38.0"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := newSwappingFrom(t, tt.node, "v1.7.36")

			_, err := s.swap(t.Context(), Options{Runtime: tt.to})

			if failure.Code(err) != failure.CodeUsage || !strings.Contains(fmt.Sprint(err), tt.want) {
				t.Errorf("got status %d and the error %v, want status 2 and %q", failure.Code(err), err, tt.want)
			}
			if got := s.Seen(); len(got) > 0 {
				t.Errorf("got the commands %q, want none", got)
			}
		})
	}
}

func TestDryRunShowsContainerdsDeprecations(t *testing.T) {
	s := newSwappingFrom(t, imageWith("v1.7.36"))
	handle := s.Fake.Handle
	s.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		if !slices.Contains(cmd.Args, "deprecations") {
			return handle(ctx, n, cmd)
		}
		_, _ = io.WriteString(cmd.Stdout, `[{"id": "io.containerd.deprecation/cri-registry-auths", "message": "auths is deprecated"}]`)
		return 0
	}

	planned, err := s.swap(t.Context(), Options{Runtime: "containerd@2.4", DryRun: true})
	if err != nil {
		t.Fatal(err)
	}

	if got, want := Warnings(planned), "containerd warns: auths is deprecated"; !slices.Contains(got, want) {
		t.Errorf("got the warnings %q, want %q", got, want)
	}
}
