package create

import (
	"context"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/registry"
	"github.com/kluster-project/kluster/internal/registry/registryserver"
)

func (c *creation) checkRegistries(ctx context.Context) error {
	return registry.Servers(c.Env).CheckConflicts(ctx, registry.Specs(c.Cfg.Registries))
}

// readCredentials reads the user's credentials for the configured registries, to pass on to the
// nodes.
func (c *creation) readCredentials(ctx context.Context) error {
	if len(c.Cfg.Registries.Credentials) == 0 {
		return nil
	}
	auths, err := registry.UserAuths(ctx, c.Env, c.Cfg.Registries.Credentials)
	if err != nil {
		return err
	}
	c.secrets, err = registry.SecretFiles(auths)
	return err
}

// mirrorFiles returns the registry mirror configuration files for new nodes.
func (c *creation) mirrorFiles() ([]nodespec.File, error) {
	var files []nodespec.File
	for _, source := range slices.Sorted(maps.Keys(c.mirrors)) {
		file, err := nodespec.MirrorsFile(source, c.mirrors[source])
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	return files, nil
}

// shareRegistries creates any missing registries and connects all of them to the cluster's network.
// A rollback keeps the registries, because other clusters may already be using them.
func (c *creation) shareRegistries(ctx context.Context, step status.Step) error {
	return xslices.Parallel(ctx, registry.Specs(c.Cfg.Registries), func(ctx context.Context, s registryserver.Spec) error {
		if err := registry.Servers(c.Env).Ensure(ctx, s, registry.ServerImage(c.Env, c.Image[c.Cfg.Nodes[0].Name], step)); err != nil {
			return err
		}
		return registry.Servers(c.Env).Connect(ctx, s, c.Facts.NetworkOf(c.Cfg.Name))
	})
}

// announceRegistry publishes the local-registry-hosting ConfigMap if the cluster has a local
// registry.
func (c *creation) announceRegistry(ctx context.Context) error {
	local := c.Cfg.Registries.Local
	if local == nil {
		return nil
	}
	hosting, err := registry.Hosting(registryserver.Local(local.HostPort))
	if err != nil {
		return err
	}
	return c.Apply(ctx, hosting)
}
