package cluster_test

import (
	"testing"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func TestEachNodeHasItsRuntime(t *testing.T) {
	env := clustertest.Env(t, clustertest.Engine(t))
	machine := func(name, runtime string, role nodespec.Role) cluster.Node {
		label, err := cluster.Facts{Runtime: runtime}.Label()
		if err != nil {
			t.Fatal(err)
		}
		return env.Attach(provider.Node{Name: name, Labels: map[string]string{nodespec.LabelSpec: label, nodespec.LabelRole: string(role)}})
	}
	machines := []cluster.Node{
		machine("lb", "containerd", nodespec.RoleLoadBalancer),
		machine("a", "cri-o", nodespec.RoleControlPlane), machine("b", "cri-dockerd", nodespec.RoleWorker), machine("c", "cri-o", nodespec.RoleWorker),
	}
	if got := cluster.RuntimesOf(cluster.DescribeLive(t.Context(), machines)); got != "cri-dockerd,cri-o" {
		t.Errorf("runtimes %q", got)
	}
	runtime, err := machines[2].Runtime(t.Context())
	if err != nil || runtime.Name != "cri-dockerd" {
		t.Errorf("%s, %v", runtime.Name, err)
	}
	if info := cluster.Describe(machines[1]); info.Runtime != "cri-o" {
		t.Errorf("node %+v", info)
	}
	if info := cluster.Describe(machines[0]); info.Runtime != "" {
		t.Errorf("a load balancer runs no containers: %+v", info)
	}
}

func TestKubeletOfAPrerelease(t *testing.T) {
	for source, want := range map[string]string{"release https://dl.k8s.io/x": "v1.36.0-rc.1", "checkout 0123": "v1.37.3"} {
		m := nodespec.Manifest{Kubernetes: "v1.37.3", Components: []nodespec.ComponentRecord{{Name: "kubelet", Version: "v1.36.0-rc.1", Source: source}}}
		if got := cluster.KubeletOf(m); got != want {
			t.Errorf("%s: got %s, want %s", source, got, want)
		}
	}
}
