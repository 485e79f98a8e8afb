package runtimeswap

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// Deprecation is containerd's warning about a feature that a node has used since containerd started.
type Deprecation struct {
	ID      string `json:"id"`
	Message string `json:"message"`
}

// readDeprecations asks the node's containerd for its warnings. It ignores errors, because releases before
// 1.7.9 lack the command, and a broken node can still be swapped.
func (s *swap) readDeprecations(ctx context.Context) []Deprecation {
	if !slices.Contains(s.from.Products, cri.Containerd) {
		return nil
	}
	out, _ := innode.Output(ctx, s.node.Provider, s.node.Machine, "ctr", "deprecations", "list", "--format", "json")
	var all []Deprecation
	_ = json.Unmarshal([]byte(out), &all) // it prints nothing if there are none
	return all
}
