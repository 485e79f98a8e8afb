package kluster_test

import (
	"context"
	"os"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/e2e-framework/pkg/env"
	"sigs.k8s.io/e2e-framework/pkg/envconf"
	"sigs.k8s.io/e2e-framework/pkg/envfuncs"
	"sigs.k8s.io/e2e-framework/support"

	kluster "github.com/kluster-project/kluster/e2e/framework"
)

var (
	provider = kluster.NewProvider()
	testenv  = env.New()
)

// TestMain creates a cluster the way framework users do. It runs $KLUSTER_BIN, or else the
// kluster binary on PATH.
func TestMain(m *testing.M) {
	if bin := os.Getenv("KLUSTER_BIN"); bin != "" {
		provider.WithPath(bin)
	}
	name := envconf.RandomName("it-framework", 20)
	testenv.Setup(envfuncs.CreateCluster(provider, name))
	testenv.Finish(envfuncs.DestroyCluster(name))
	os.Exit(testenv.Run(m))
}

func TestNodes(t *testing.T) {
	ctx, live := t.Context(), provider.(support.E2EClusterProviderWithLifeCycle)
	cfg := envconf.NewWithKubeConfig(provider.GetKubeconfig())
	ready := func(want int) {
		t.Helper()
		var nodes corev1.NodeList
		if err := cfg.Client().Resources().List(ctx, &nodes); err != nil || len(nodes.Items) != want {
			t.Errorf("%d nodes, %v; want %d", len(nodes.Items), err, want)
		}
		listed, err := live.ListNode(ctx)
		if err != nil || len(listed) != want || listed[0].IP == nil {
			t.Errorf("listed %+v, %v; want %d", listed, err, want)
		}
	}
	ready(1)
	worker := &support.Node{Role: "worker"}
	for _, change := range []func(context.Context, *support.Node, ...string) error{live.AddNode, live.StopNode, live.StartNode} {
		if err := change(ctx, worker); err != nil {
			t.Fatal(err)
		}
		ready(2)
	}
	if err := live.RemoveNode(ctx, worker); err != nil {
		t.Fatal(err)
	}
	ready(1)
}
