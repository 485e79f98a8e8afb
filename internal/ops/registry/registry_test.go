package registry

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/registryserver"
	"github.com/kluster-project/kluster/provider"
)

// TestDisconnectACache checks that the nodes stop using a disconnected cache, and that the cache is
// not deleted.
func TestDisconnectACache(t *testing.T) {
	p := clustertest.EngineWith(t, "var/lib/kubelet/none")
	clustertest.Running(t, p, "c")
	p.Handle = func(context.Context, provider.Node, provider.Command) int { return 0 }
	env := clustertest.Env(t, p)
	if _, err := p.CreateNetwork(t.Context(), provider.NetworkSpec{Name: "c", Labels: map[string]string{nodespec.LabelCluster: "c"}}); err != nil {
		t.Fatal(err)
	}
	images, err := p.Images(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	cache := registryserver.Cache("docker.io", "")
	image := func(context.Context) (string, error) { return images[0].Refs[0], nil }
	if err := Servers(env).Ensure(t.Context(), cache, image); err != nil {
		t.Fatal(err)
	}
	expect := func(word string) {
		t.Helper()
		text, err := p.ReadFile("c-worker-1", nodespec.MirrorsDir+"/"+nodespec.MirrorsOfCaches+".json")
		if err != nil || strings.Contains(string(text), "docker.io") != (word != "") {
			t.Errorf("the node is told of %s, %v", text, err)
		}
	}
	for _, step := range []struct {
		do   func(context.Context, *cluster.Env, string, []string) ([]string, error)
		used string
	}{{Connect, "docker.io"}, {Disconnect, ""}} {
		done, err := step.do(t.Context(), env, "c", []string{"docker.io"})
		if err != nil || !slices.Equal(done, []string{cache.Name()}) {
			t.Fatalf("%v, %v", done, err)
		}
		expect(step.used)
		infos, err := List(t.Context(), env)
		if err != nil || len(infos) != 1 || len(infos[0].Clusters) > 0 != (step.used != "") {
			t.Errorf("%+v, %v", infos, err)
		}
	}
	if _, err := Disconnect(t.Context(), env, "c", nil); err == nil || !strings.Contains(err.Error(), "is not connected to any of these registries") {
		t.Errorf("err = %v", err)
	}
	if _, err := Disconnect(t.Context(), env, "none", nil); err == nil || !strings.Contains(err.Error(), `cluster "none" not found`) {
		t.Errorf("err = %v", err)
	}
}
