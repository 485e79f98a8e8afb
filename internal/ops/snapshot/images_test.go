package snapshot

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
	"github.com/kluster-project/kluster/provider"
)

// buildOn is the build of example.test/app:dev on each node of a cluster, by node name.
type buildOn map[string]string

// savedFrom saves the images of a fake cluster, and returns the nodes from which it read them.
func savedFrom(t *testing.T, builds buildOn) (nodes []string, saved []snapshotfmt.Image) {
	t.Helper()
	c := clustertest.NewCluster(t, clustertest.ThreeControlPlanes)
	containerd, _ := cri.Get("containerd")
	others := c.Fake.Handle
	c.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		id := digest.FromString(builds[n.Name])
		switch {
		case builds[n.Name] == "":
			return others(ctx, n, cmd)
		case slices.Equal(cmd.Args, containerd.InventoryCommand):
			fmt.Fprintf(cmd.Stdout, "images\n"+`{"images": [{"id": %q, "repoTags": ["example.test/app:dev"]}]}`, id)
		case slices.Contains(cmd.Args, id.Encoded()):
			nodes = append(nodes, n.Name)
			fmt.Fprint(cmd.Stdout, `{"rootfs": {}}`)
		}
		return 0
	}

	machines, err := cluster.Machines(t.Context(), c.Env, "c")
	if err != nil {
		t.Fatal(err)
	}
	s := &saver{Env: c.Env, draft: snapshotfmt.NewDraft(t.TempDir())}
	defer s.draft.Close()
	if s.running, err = apiservers.Members(t.Context(), machines); err != nil {
		t.Fatal(err)
	}
	if err := s.saveImages(t.Context(), status.Discard); err != nil {
		t.Fatal(err)
	}
	return nodes, s.content.Images
}

func TestSnapshotSavesTheMostCommonBuild(t *testing.T) {
	for _, test := range []struct {
		name   string
		builds buildOn
		want   string
	}{
		{"all agree", buildOn{"c-1": "old", "c-2": "old", "c-3": "old"}, "c-1"},
		{"the first node is outdated", buildOn{"c-1": "old", "c-2": "new", "c-3": "new"}, "c-2"},
		{"a tie", buildOn{"c-1": "old", "c-3": "new"}, "c-1"},
		{"only one node has the image", buildOn{"c-3": "new"}, "c-3"},
	} {
		t.Run(test.name, func(t *testing.T) {
			nodes, saved := savedFrom(t, test.builds)
			if diff := cmp.Diff([]string{test.want}, nodes); diff != "" {
				t.Errorf("nodes that were read (-want +got):\n%s", diff)
			}
			if len(saved) != 1 || !slices.Equal(saved[0].Tags, []string{"example.test/app:dev"}) {
				t.Errorf("got images %+v, want one with the tag", saved)
			}
		})
	}
}
