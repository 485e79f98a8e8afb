package change

import (
	"context"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/internal/cluster/addon"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/provider"
)

// A pod network that is an add-on runs on each node, and its image is in none: new nodes
// and new container runtimes must get it.

func (a *addition) mayNeedNetwork() bool { return addon.MayBeNetwork(a.source.NodeConf.CNI) }

// loadNetwork brings the images to the new nodes, and then starts their kubelets: the first
// pods that these hear of are the network's.
func (a *addition) loadNetwork(ctx context.Context, step status.Step) error {
	for _, n := range a.Nodes {
		if err := a.WaitBooted(ctx, n); err != nil {
			return err
		}
	}
	nodes := slices.Collect(maps.Values(a.Nodes))
	if err := addon.New(a.m.Manager).LoadNetwork(ctx, a.source.NodeConf.CNI, a.Dynamic, nodes, step); err != nil {
		return err
	}
	for _, n := range nodes {
		if err := a.StartKubelet(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

func (s *swap) mayNeedNetwork() bool { return addon.MayBeNetwork(s.cni) }

// loadNetwork brings the images to the new runtime. Until then the node keeps the routes
// that it has.
func (s *swap) loadNetwork(ctx context.Context, step status.Step) error {
	return addon.New(s.Manager).LoadNetwork(ctx, s.cni, s.dynamic, []provider.Node{s.Machine}, step)
}

// loadAddons loads the images of the other add-ons into the new runtime. A failure is only a
// warning, because the node may be able to pull them.
func (s *swap) loadAddons(ctx context.Context, step status.Step) error {
	err := addon.New(s.Manager).LoadInstalled(ctx, s.dynamic, []provider.Node{s.Machine}, step)
	if err != nil && ctx.Err() == nil {
		s.Reporter.Note("%s will have to pull the images of add-ons: %v", s.Machine.Name, err)
	}
	return ctx.Err()
}
