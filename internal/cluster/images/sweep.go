package images

import (
	"context"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/provider"
)

// SweepBuilds removes the throw-away machines of image builds whose process has
// ended without doing so.
func (m *Manager) SweepBuilds(ctx context.Context) error {
	dead, err := m.DeadBuilds(ctx)
	if err != nil {
		return err
	}
	for _, n := range dead {
		if err := m.RemoveBuild(ctx, n); err != nil {
			return err
		}
	}
	return nil
}

// DeadBuilds are the throw-away machines whose process has ended.
func (m *Manager) DeadBuilds(ctx context.Context) ([]provider.Node, error) {
	nodes, err := m.Provider.Nodes(ctx, provider.Selector{cluster.BuildLabel: ""})
	if err != nil {
		return nil, err
	}
	var dead []provider.Node
	for _, n := range nodes {
		by, err := m.HolderOf(ctx, n)
		if err != nil {
			return nil, err
		}
		if by == nil {
			dead = append(dead, n)
		}
	}
	return dead, nil
}

// RemoveBuild removes a throw-away machine, with its volumes and its image's tag.
func (m *Manager) RemoveBuild(ctx context.Context, n provider.Node) error {
	if err := m.Provider.Remove(ctx, provider.Selector{cluster.BuildLabel: n.Labels[cluster.BuildLabel]}); err != nil {
		return err
	}
	if !strings.HasPrefix(n.Image, sandboxRepository+":") {
		return nil // a Helper has a node image
	}
	return m.ImageStore().RemoveImage(ctx, n.Image)
}
