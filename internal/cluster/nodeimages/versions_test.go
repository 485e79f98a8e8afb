package nodeimages

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func TestImageWithAChosenVersion(t *testing.T) {
	image := nodespec.Manifest{
		Runtimes: []string{cri.Containerd}, ChosenVersions: cri.Versions{cri.Containerd: "v1.7.27"},
		Components: []nodespec.ComponentRecord{{Name: "containerd", Version: "v1.7.27"}, {Name: "runc", Version: "v1.5.2"}},
	}
	tests := []struct {
		name   string
		wanted cri.Versions
		// The errors if the user named the image, and if kluster considers it.
		wantNamed, wantUnnamed string
	}{
		{"its minor version", cri.Versions{cri.Containerd: "v1.7"}, "<nil>", "<nil>"},
		{"no version", nil, "<nil>", "not the default version"},
		{"another patch release", cri.Versions{cri.Containerd: "v1.7.36"}, "has containerd v1.7.27, not v1.7.36", "not v1.7.36"},
		{"another runc", cri.Versions{cri.Containerd: "v1.7", cri.Runc: "v1.2"}, "--runtime containerd@1.7 --oci-runtime runc@1.2", "not v1.2"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			node := clusterconfig.Node{Runtime: cri.Containerd, Versions: tt.wanted}
			if _, err := RunsOf(node, image); !strings.Contains(fmt.Sprint(err), tt.wantNamed) {
				t.Errorf("named: got %v, want %s", err, tt.wantNamed)
			}
			if err := Suits(node, image); !strings.Contains(fmt.Sprint(err), tt.wantUnnamed) {
				t.Errorf("not named: got %v, want %s", err, tt.wantUnnamed)
			}
		})
	}
}

func TestOnlyAnUnchangedReleaseIsRefused(t *testing.T) {
	tests := []struct {
		name       string
		criDockerd nodespec.ComponentRecord
		kubelet    string
		wantUsable bool
	}{
		{name: "upstream's release", criDockerd: nodespec.ComponentRecord{Version: "v0.4.3"}},
		{name: "an older kubelet", criDockerd: nodespec.ComponentRecord{Version: "v0.4.3"}, kubelet: "v1.37.3", wantUsable: true},
		{name: "a fixed release", criDockerd: nodespec.ComponentRecord{Version: "v0.4.11"}, wantUsable: true},
		{name: "kluster's build", criDockerd: nodespec.ComponentRecord{Version: "v0.4.3+kluster", Differs: "fixed"}, wantUsable: true},
		{name: "the user's build", criDockerd: nodespec.ComponentRecord{Version: "v0.4.0", Source: "file"}, wantUsable: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.criDockerd.Name = "cri-dockerd"
			image := nodespec.Manifest{
				Kubernetes: "v1.38.0", Runtimes: []string{cri.CRIDockerd}, Components: []nodespec.ComponentRecord{tt.criDockerd},
			}

			_, err := RunsOf(clusterconfig.Node{Runtime: cri.CRIDockerd, KubernetesVersion: tt.kubelet}, image)
			if (err == nil) != tt.wantUsable {
				t.Errorf("got the error %v, want the image to be usable: %t", err, tt.wantUsable)
			}

			isReused := hasRuntimes(image, Options{Runtimes: image.Runtimes})
			if want := tt.wantUsable && tt.kubelet == ""; isReused != want {
				t.Errorf("an earlier build's image is reused: got %t, want %t", isReused, want)
			}
		})
	}
}
