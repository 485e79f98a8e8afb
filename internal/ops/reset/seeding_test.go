package reset

import (
	"context"
	"slices"
	"testing"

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
	return &reset{
		target: &target{Env: clustertest.Env(t, engine), nodes: []apiservers.Member{{Node: node}}},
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

func TestAPublicationIsAChangeThatThePodMayHaveMade(t *testing.T) {
	const config = configMaps + "ns/ca"
	const leasesOnly = "{apiGroups: [coordination.k8s.io], resources: [leases], verbs: ['*']}"
	changed := objects{config: "{apiVersion: v1, kind: ConfigMap, metadata: {name: ca, namespace: ns}, data: {ca: new}}"}
	for _, tt := range []struct {
		name, rule string
		changes    objects
		want       agentapi.Publication
	}{
		{name: "a new CA", rule: everything, changes: changed, want: agentapi.Published},
		{name: "no change", rule: everything, want: agentapi.NotPublished},
		{name: "a change by another pod", rule: leasesOnly, changes: changed, want: agentapi.NotPublished},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld(t, operator("hook", tt.rule), tt.changes)
			seed := &seedState{
				Seed:   agentapi.Seed{Namespace: "ns", Name: "hook", Publication: agentapi.MayPublish},
				filled: agentapi.Filled{IsUndecided: true},
			}

			seeding{"hook": seed}.findPublications(w.goal.saved, w.seen.live)

			if seed.Publication != tt.want {
				t.Errorf("got %q, want %q", seed.Publication, tt.want)
			}
		})
	}
}
