package reset

import (
	"context"
	"slices"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/provider"
)

// restartingDatabase returns a reset that restarts the pod "db", on a node whose agent answers as given.
func restartingDatabase(t *testing.T, answer func(agentapi.Request) agentapi.Reply) *reset {
	t.Helper()
	engine := clustertest.Engine(t)
	node, err := engine.CreateNode(t.Context(), provider.NodeSpec{Name: "a", Image: clustertest.Image})
	if err != nil {
		t.Fatal(err)
	}
	if err := engine.StartNode(t.Context(), node.ID); err != nil {
		t.Fatal(err)
	}
	engine.Handle = func(_ context.Context, _ provider.Node, cmd provider.Command) int {
		clustertest.AnswerAgent(cmd, answer)
		return 0
	}

	w, n := application(t)
	w.seen.nodes["a"] = *n
	env := clustertest.Env(t, engine)
	return &reset{
		target: &target{Cluster: &cluster.Cluster{Env: env}, nodes: []apiservers.Member{{Node: env.Attach(node)}}},
		goal:   w.goal, seen: w.seen, plan: plan{restarts: keysOf("db")}, seeding: seeding{},
	}
}

func TestARestartedPodIsHeldUntilItHasItsData(t *testing.T) {
	var steps []string
	r := restartingDatabase(t, func(request agentapi.Request) agentapi.Reply {
		for _, step := range request {
			steps = append(steps, step.Kind)
		}
		return agentapi.Reply{}
	})

	if err := r.restartPods(t.Context(), r.plan); err != nil {
		t.Fatal(err)
	}

	// The write to etcd gives the pod back to the kubelet.
	want := []string{string(agentapi.StepForget), string(agentapi.StepHold), string(agentapi.StepEtcd), string(agentapi.StepFill)}
	if !slices.Equal(steps, want) {
		t.Errorf("got the steps %q, want %q", steps, want)
	}
}
