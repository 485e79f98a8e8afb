package crossops

import (
	"encoding/json"
	"net/netip"
	"os"
	"path/filepath"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
	"github.com/kluster-project/kluster/provider"
)

// TestReleasedClusters checks that clusters from earlier releases can be listed and deleted. Each
// test data file holds a cluster's labels and is named after the commit that produced them.
func TestReleasedClusters(t *testing.T) {
	files, err := filepath.Glob("testdata/released/*.json")
	if err != nil || len(files) == 0 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			p := clustertest.Engine(t)
			makeReleased(t, p, file)
			env := clustertest.Env(t, p)
			all, err := clusterstate.List(t.Context(), env)
			if err != nil || len(all) != 1 {
				t.Fatal(all, err)
			}
			if c := all[0]; c.Name != "old" || c.Kubernetes != "v1.36.3" || c.Runtime != "containerd" {
				t.Errorf("%+v", c)
			}
			nodes, err := cluster.LiveNodes(t.Context(), env, "old")
			if err != nil || len(nodes) != 4 || nodes[0].Name != "old-control-plane-1" || nodes[0].Runtime != "containerd" {
				t.Errorf("%+v, %v", nodes, err)
			}
			if found, err := cleanup.Delete(t.Context(), env, "old", filepath.Join(t.TempDir(), "config")); err != nil || !found {
				t.Error(found, err)
			}
			if left := clustertest.Leftovers(t, p, "old"); len(left) > 0 {
				t.Errorf("left: %v", left)
			}
		})
	}
}

func makeReleased(t *testing.T, p provider.Provider, file string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var nodes []struct {
		Name   string
		Labels map[string]string
	}
	if err := json.Unmarshal(text, &nodes); err != nil {
		t.Fatal(err)
	}
	network := provider.NetworkSpec{Name: "old", Labels: nodes[0].Labels, Subnets: []netip.Prefix{netip.MustParsePrefix("172.28.1.0/24")}}
	if _, err := p.CreateNetwork(t.Context(), network); err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes {
		node, err := p.CreateNode(t.Context(), provider.NodeSpec{Name: n.Name, Image: clustertest.Image, Network: "old", Labels: n.Labels})
		if err != nil {
			t.Fatal(err)
		}
		if err := p.StartNode(t.Context(), node.ID); err != nil {
			t.Fatal(err)
		}
	}
}
