package node

import (
	"runtime"
	"testing"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func TestVersionOfAnAddedNode(t *testing.T) {
	const oldImage = nodespec.ImageRepository + ":old"
	old := nodespec.Manifest{
		Kubernetes: "v1.36.3", Runtimes: []string{cri.Containerd}, Arch: runtime.GOARCH,
		Components:     []nodespec.ComponentRecord{{Name: "containerd", Version: "v1.7.36"}, {Name: "runc"}},
		ChosenVersions: cri.Versions{cri.Containerd: "v1.7.36"}, ConfiguresVersions: true,
	}
	tests := []struct {
		name, runtime      string
		isSwapped, wantOld bool
	}{
		{name: "the default"},
		{name: "a chosen version", runtime: "containerd@1.7", wantOld: true},
		{name: "the version that the control plane was swapped to", isSwapped: true, wantOld: true},
		{name: "a name means the default", runtime: "containerd", isSwapped: true},
	}
	for _, tt := range tests {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			t.Helper()
			t.Setenv("PATH", t.TempDir()) // a missing image must not be compiled
			g := grow(t, 1)
			g.Fake.HostInfo.Arch = runtime.GOARCH
			clustertest.Hold(t, g.Fake, oldImage, clustertest.Booted, old)
			if tt.isSwapped {
				if err := g.Fake.WriteFile("c-control-plane-1", nodespec.ManifestFile, encode.JSON(old)); err != nil {
					t.Fatal(err)
				}
			}

			added, err := g.add(t.Context(), AddOptions{Runtime: tt.runtime})
			if err != nil {
				t.Fatal(err)
			}

			if got := g.machineOf(t, added.Nodes[0].Name).Image; (got == oldImage) != tt.wantOld {
				t.Errorf("got the image %s, want %s: %t", got, oldImage, tt.wantOld)
			}
		})
	}
}
