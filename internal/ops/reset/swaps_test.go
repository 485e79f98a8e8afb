package reset

import (
	"errors"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func TestResetAfterASwap(t *testing.T) {
	swap := agentapi.Swap{From: agentapi.RuntimesOf("containerd", ""), To: agentapi.RuntimesOf("cri-o", "")}
	saved := agentapi.Config{Saved: map[string]agentapi.SavedConfig{"ID": {}}}
	followed := agentapi.Config{Saved: map[string]agentapi.SavedConfig{"ID": {Swaps: []agentapi.Swap{swap}}}}
	versions := agentapi.Config{Saved: map[string]agentapi.SavedConfig{"ID": {Swaps: []agentapi.Swap{{From: swap.From, To: swap.From}}}}}
	tests := []struct {
		name, runtime       string
		config              agentapi.Config
		pooled, wantRefusal bool
	}{
		{name: "no swap", runtime: "containerd", config: saved},
		{name: "a swap", runtime: "cri-o", config: followed},
		{name: "a checkpoint without configuration files", runtime: "cri-o"},
		{name: "a swap by an older release", runtime: "cri-o", config: saved, wantRefusal: true},
		{name: "a swap back by an older release", runtime: "containerd", config: followed, wantRefusal: true},
		{name: "another version", runtime: "containerd", config: versions},
		{name: "another version in a pool's cluster", runtime: "containerd", config: versions, pooled: true, wantRefusal: true},
		{name: "a pool's cluster", runtime: "cri-o", config: followed, pooled: true, wantRefusal: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			member := apiservers.Member{Node: cluster.Node{Node: provider.Node{ID: "id", Name: "a"}}, NodeConf: nodespec.Node{Runtime: tt.runtime}}
			running := &target{Cluster: &cluster.Cluster{}, nodes: []apiservers.Member{member}}
			from := &source{Info: Info{ID: "ID", Nodes: []Node{{Name: "a", Runtime: "containerd", Machine: "id/runc"}}}}
			seen := &observation{nodes: map[string]nodeState{"a": {config: tt.config}}}
			err := errors.Join(running.fits(from), checkSwaps(running, from, seen, tt.pooled))
			if (err != nil) != tt.wantRefusal {
				t.Errorf("got %v, want a refusal: %v", err, tt.wantRefusal)
			}
		})
	}
}
