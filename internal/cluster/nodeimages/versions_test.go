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

func TestSkewNote(t *testing.T) {
	tests := []struct {
		name, runtime, kubernetes string
		wantNote                  bool
	}{
		{"a matching CRI-O", cri.CRIO, "v1.36.8", false},
		{"another minor version", cri.CRIO, "v1.37.3", true},
		{"a CRI-O that is only installed", cri.Containerd, "v1.37.3", false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := SkewNote(tt.runtime, cri.Versions{cri.CRIO: "v1.36.1"}, tt.kubernetes); (got != "") != tt.wantNote {
				t.Errorf("got %q, want a note: %t", got, tt.wantNote)
			}
		})
	}
}
