package snapshot

import (
	"testing"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/cluster/localvolume"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

func TestVolumesWithHostMountsAreNotSaved(t *testing.T) {
	for mount, want := range map[string]bool{"/volumes": true, "/volumes/a": true, "/volumes/a/data": true, "/volumes/ab": false} {
		var s saver
		s.setup.Config.Nodes = []clusterconfig.RecordedNode{{Spec: v1alpha1.Node{ExtraMounts: []v1alpha1.Mount{{ContainerPath: mount}}}}}
		if got := s.isHostMount(localvolume.Volume{Dir: "/volumes/a"}); got != want {
			t.Errorf("with a mount at %s: got %v, want %v", mount, got, want)
		}
	}
}
