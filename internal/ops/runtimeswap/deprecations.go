package runtimeswap

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/kluster-project/kluster/internal/spec/cri"
)

// Deprecation is containerd's warning about a feature that a node has used since containerd started.
type Deprecation struct {
	ID      string `json:"id"`
	Message string `json:"message"`
}

// hostDeprecation is about the host, which no swap changes.
const hostDeprecation = "io.containerd.deprecation/cgroup-v1"

// readDeprecations asks the node's containerd for its warnings. Releases before 1.7.9 lack the command.
func (s *swap) readDeprecations(ctx context.Context) []Deprecation {
	if !slices.Contains(s.from.Products, cri.Containerd) {
		return nil
	}
	out, err := s.node.Output(ctx, "ctr", "deprecations", "list", "--format", "json")
	if s.entersContainerd2() { // only then does a risk depend on them
		s.warnOfUnread(ctx, "deprecations", err)
	}
	var all []Deprecation
	_ = json.Unmarshal([]byte(out), &all) // it prints nothing if there are none
	return all
}
