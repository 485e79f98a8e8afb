package node

import (
	"context"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/internal/addon"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/innode"
)

// mayNeedNetwork reports whether the pod network may be an add-on. If so, its images must be loaded
// into new nodes, because node images do not include them.
func (a *addition) mayNeedNetwork() bool { return addon.MayBeNetwork(a.source.NodeConf.CNI) }

// loadNetwork loads the pod network's images into the new nodes and then starts their kubelets. The
// images must come first, because the network's pods are the first to run on a new node.
func (a *addition) loadNetwork(ctx context.Context, step status.Step) error {
	for _, n := range a.batch.Nodes {
		if err := innode.WaitBooted(ctx, a.batch.Provider, n); err != nil {
			return err
		}
	}
	nodes := slices.Collect(maps.Values(a.batch.Nodes))
	if err := addon.LoadNetwork(ctx, a.batch.Env, a.source.NodeConf.CNI, a.api.Dynamic, nodes, step); err != nil {
		return err
	}
	for _, n := range nodes {
		if err := a.rendered.StartKubelet(ctx, n); err != nil {
			return err
		}
	}
	return nil
}
