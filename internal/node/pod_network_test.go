package node

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/testing/clustertest"
)

// madeFor sets the CNI in the config of the cluster's only control plane.
func (g *growing) madeFor(t *testing.T, cni string) {
	t.Helper()
	first := g.controlPlanes(t)[0]
	nodeConf, err := cluster.NodeConf(t.Context(), g.env.Provider, first)
	if err != nil {
		t.Fatal(err)
	}
	nodeConf.CNI = cni
	text, err := json.Marshal(nodeConf)
	if err != nil {
		t.Fatal(err)
	}
	if err := g.Fake.WriteFile(first.ID, nodespec.NodeFile, text); err != nil {
		t.Fatal(err)
	}
}

// If the pod network may be an add-on, new nodes get its images before their kubelets start.
func TestKubeletsWaitForThePodNetwork(t *testing.T) {
	const started = "c-worker-1: systemctl start kubelet"
	for cni, waits := range map[string]bool{nodespec.OwnNetwork: false, nodespec.NoNetwork: true} {
		clustertest.InBubble(t, cni, func(t *testing.T) {
			t.Helper()
			g := grow(t, 1)
			g.madeFor(t, cni)
			if _, err := g.add(t.Context(), AddOptions{}); err != nil {
				t.Fatal(err)
			}
			if got := slices.Contains(g.seen(), started); got != waits {
				t.Errorf("started by the add: %v, in %q", got, g.seen())
			}
			if g.file("c-worker-1", "/var/lib/kubelet/config.yaml") == "" {
				t.Error("the kubelet has no configuration")
			}
		})
	}
}
