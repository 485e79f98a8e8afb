package load

import (
	"slices"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
)

func TestALoadedImageIsNoLongerMissed(t *testing.T) {
	fake := clustertest.NewCluster(t, clustertest.ThreeControlPlanes)
	c, err := cluster.Open(t.Context(), fake.Env, "c")
	if err != nil {
		t.Fatal(err)
	}
	node := c.Nodes()[0]
	before := recordOf(missedDir, []string{"app:1", "db:1"})
	if err := node.PutFiles(t.Context(), before); err != nil {
		t.Fatal(err)
	}

	if err := ForgetMissed(t.Context(), c.Nodes(), []string{"app:1"}); err != nil {
		t.Fatal(err)
	}

	if want := []string{node.Name + ": rm -f " + before.Path}; !slices.Equal(fake.Seen(), want) {
		t.Errorf("got the commands %q, want %q", fake.Seen(), want)
	}
	if _, err := node.ReadFile(t.Context(), recordOf(missedDir, []string{"db:1"}).Path); err != nil {
		t.Errorf("got %v, want a record of the other image", err)
	}
}
