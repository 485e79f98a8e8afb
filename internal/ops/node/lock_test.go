package node

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/lifecycle"
)

func TestStopAgainstNodeAdd(t *testing.T) {
	for _, step := range steps.Names(new(addition).plan()) {
		clustertest.InBubble(t, "a stop at "+step, func(t *testing.T) {
			t.Helper()
			g := grow(t, 1)
			g.loadImage() // so that Add runs every step
			tried := false
			_, err := g.add(steps.OnStep(t.Context(), func(ctx context.Context, name string) {
				if name != step {
					return
				}
				tried = true
				before := lives(g.machinesNow(t))
				for _, verb := range []lifecycle.Verb{lifecycle.Stop, lifecycle.Start, lifecycle.Restart, lifecycle.Reboot, lifecycle.Pause, lifecycle.Resume} {
					_, err := lifecycle.Run(ctx, g.env, lifecycle.Options{Verb: verb, Cluster: "c", Nodes: []string{"c-control-plane-1"}, Force: true})
					clustertest.RefusedBy(t, err, `nodes are being added to cluster "c" by process`)
				}
				if diff := cmp.Diff(before, lives(g.machinesNow(t))); diff != "" {
					t.Error(diff)
				}
			}), AddOptions{})
			if err != nil || !tried {
				t.Errorf("tried %v, %v", tried, err)
			}
		})
	}
	clustertest.InBubble(t, "an add at a stop", func(t *testing.T) {
		t.Helper()
		g := grow(t, 1)
		tried := 0
		_, err := lifecycle.Run(steps.OnStep(t.Context(), func(ctx context.Context, _ string) {
			tried++
			_, err := g.add(ctx, AddOptions{})
			clustertest.RefusedBy(t, err, `machines of cluster "c" are being stopped by process`)
			_, err = g.remove(ctx, RemoveOptions{Nodes: []string{"c-worker-1"}})
			if err == nil {
				t.Error("a node is removed")
			}
		}), g.env, lifecycle.Options{Verb: lifecycle.Stop, Cluster: "c"})
		if err != nil || tried == 0 {
			t.Errorf("tried %d times, %v", tried, err)
		}
		if left := g.machinesNow(t); len(left) != 2 {
			t.Errorf("left: %v", lives(left))
		}
	})
}

// lives returns the name and state of each node.
func lives(nodes []cluster.Node) []string {
	var out []string
	for _, n := range nodes {
		out = append(out, n.Name+" "+string(n.State))
	}
	return out
}
