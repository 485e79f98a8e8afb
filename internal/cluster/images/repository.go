package images

import (
	"context"

	"github.com/kluster-project/kluster/internal/bundle"
)

// imageRegistry is where published images lie; nil without one.
func (m *Manager) imageRegistry(ctx context.Context) (*bundle.Registry, error) {
	if m.Repository == "" {
		return nil, nil
	}
	return m.RegistryAt(ctx, m.Repository)
}

// RegistryAt is a repository, with the user's credentials for its registry.
func (m *Manager) RegistryAt(ctx context.Context, repository string) (*bundle.Registry, error) {
	registry, err := bundle.NewRegistry(repository)
	if err != nil {
		return nil, err
	}
	if registry.Login, err = m.Provider.Abilities().Credentials(ctx, registry.Host()); err != nil {
		return nil, err
	}
	return registry, nil
}

// PublishedOutput puts an output of builds that the registry has into a directory.
func (m *Manager) PublishedOutput(ctx context.Context, name, dir string) (found bool, err error) {
	registry, err := m.imageRegistry(ctx)
	if registry == nil || err != nil {
		return false, err
	}
	out, found, err := registry.Output(ctx, name)
	if !found || err != nil {
		return false, err
	}
	return true, out.Unpack(ctx, dir, nil)
}
