package runtimeswap

import (
	"context"
	"fmt"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/kube/cri"
)

// preflight returns an error if the node's runtime cannot be swapped. It changes nothing.
func (s *swap) preflight(ctx context.Context) error {
	if !s.isDue() {
		return nil
	}
	ctx, cancel := s.cluster.Limit(ctx)
	defer cancel()

	err := steps.InOrder(ctx, s.checkNotBuiltIn, s.checkCustomBinaries, s.checkOCI, s.checkAdded)
	if err == nil {
		err = s.cluster.Refuse(ctx, s.node)
	}
	if err != nil {
		return fmt.Errorf("node %s: %w", s.node.Machine.Name, steps.WithCause(ctx, err))
	}
	return nil
}

// checkNotBuiltIn rejects a swap to or from a runtime that is built into the kubelet. A swap has to
// control the runtime while the kubelet is stopped.
func (s *swap) checkNotBuiltIn(context.Context) error {
	for _, r := range []cri.Runtime{s.from.runtime, s.to.runtime} {
		if r.InKubelet() {
			return &cluster.InputError{Err: failure.With(fmt.Errorf("%s is built into the kubelet and cannot be swapped", r.Name),
				failure.Hint("add a node with another runtime: kluster node add --runtime containerd"))}
		}
	}
	return nil
}

// checkAdded rejects the swap if the new runtime cannot use an OCI runtime or shim that the user
// added to the node.
func (s *swap) checkAdded(ctx context.Context) error {
	return cluster.RefuseReplaced(ctx, s.node.Provider, s.node.Machine, "a swap to "+s.to.runtime.Name, func(r nodespec.Replacement) bool {
		return r.Handler != "" && !s.to.runtime.Selects(cri.AddedOCI(r.Name, r.Handler))
	})
}
