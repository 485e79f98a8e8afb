package snapshot

import (
	"testing"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func TestSnapshotRecordsThatItsImageIsTheUsers(t *testing.T) {
	for image, want := range map[string]bool{"example.test/node:1": true, nodespec.ImageRepository + ":v1.37.3": false} {
		c := clustertest.NewCluster(t, clustertest.ThreeControlPlanes)
		machines, err := cluster.Machines(t.Context(), c.Env, "c")
		if err != nil {
			t.Fatal(err)
		}
		s := &saver{Env: c.Env}
		if s.members, err = apiservers.Members(t.Context(), machines); err != nil {
			t.Fatal(err)
		}
		s.setup.Config.Cluster.Image = image
		s.setup.Config.Nodes = make([]clusterconfig.RecordedNode, 1)
		for i := range s.members {
			s.members[i].Image = image
		}

		if err := s.recordNodes(t.Context()); err != nil {
			t.Fatal(err)
		}

		if s.setup.IsImageOwn != want {
			t.Errorf("with %s, IsImageOwn is %t, want %t", image, s.setup.IsImageOwn, want)
		}
	}
}
