package clusterimages

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/provider"
)

const (
	missedTag  = "example.test/app:1"
	missedFile = "/var/lib/kubelet/kluster/missed-loads/1.json"
)

func TestCatchUp(t *testing.T) {
	for name, test := range map[string]struct {
		holder, stopped string
		wantErr         string
		isForgotten     bool
	}{
		"the copy fails":        {holder: "c-2", wantErr: "cannot copy " + missedTag},
		"the holder is stopped": {holder: "c-2", stopped: "c-2"},
		"no node has the image": {isForgotten: true},
	} {
		t.Run(name, func(t *testing.T) {
			fake := withMissedLoad(t, test.holder)
			if test.stopped != "" {
				if err := fake.Fake.StopNode(t.Context(), test.stopped, 0); err != nil {
					t.Fatal(err)
				}
			}
			c, err := cluster.Open(t.Context(), fake.Env, "c")
			if err != nil {
				t.Fatal(err)
			}

			err = CatchUp(t.Context(), c.RunningNodes(), c.Machines)

			if (err != nil) != (test.wantErr != "") || err != nil && !strings.Contains(err.Error(), test.wantErr) {
				t.Errorf("got the error %v, want %q", err, test.wantErr)
			}
			if got := slices.Contains(fake.Seen(), "c-1: rm -f "+missedFile); got != test.isForgotten {
				t.Errorf("the record was removed: got %t, want %t; commands: %q", got, test.isForgotten, fake.Seen())
			}
		})
	}
}

// withMissedLoad returns a cluster whose node c-1 has missed a load. The holder lists the image, but cannot read it.
func withMissedLoad(t *testing.T, holder string) *clustertest.Cluster {
	t.Helper()
	c := clustertest.NewCluster(t, clustertest.ThreeControlPlanes)
	if err := c.Fake.WriteFile("c-1", missedFile, fmt.Appendf(nil, `{"version": 1, "names": [%q]}`, missedTag)); err != nil {
		t.Fatal(err)
	}

	handle := c.Fake.Handle
	c.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		if n.Name != holder || !slices.Equal(cmd.Args, cri.All()[0].InventoryCommand) {
			return handle(ctx, n, cmd)
		}
		fmt.Fprintf(cmd.Stdout, "images\n"+`{"images": [{"id": "1", "repoTags": [%q]}]}`, missedTag)
		return 0
	}
	return c
}
