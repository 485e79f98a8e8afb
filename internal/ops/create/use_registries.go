package create

import (
	"context"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/ops/registry"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/registryserver"
	"github.com/kluster-project/kluster/provider"
)

// mirrorFiles returns the registry mirror configuration files for new nodes.
func mirrorFiles(site *site) ([]nodespec.File, error) {
	var files []nodespec.File
	for _, source := range slices.Sorted(maps.Keys(site.mirrors)) {
		file, err := nodespec.MirrorsFile(source, site.mirrors[source])
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	return files, nil
}

// announceRegistry publishes the local-registry-hosting ConfigMap if the cluster has a local
// registry.
func announceRegistry(ctx context.Context, api *cluster.Cluster, cfg *clusterconfig.Cluster) error {
	local := cfg.Registries.Local
	if local == nil {
		return nil
	}
	hosting, err := registry.Hosting(registryserver.Local(local.HostPort))
	if err != nil {
		return err
	}
	return api.Apply(ctx, hosting)
}

func warnOfLocalPush(b *provision.Batch, host provider.Host) {
	local := b.Cfg.Registries.Local
	if local == nil {
		return
	}
	if advice := hostcheck.LocalPush(host, registryserver.Local(local.HostPort).Address()); advice != "" {
		b.Note("warning: " + advice)
	}
}

// readCredentials reads the user's credentials for the configured registries, to pass on to the
// nodes.
func readCredentials(ctx context.Context, env *cluster.Env, cfg *clusterconfig.Cluster) ([]nodespec.File, error) {
	if len(cfg.Registries.Credentials) == 0 {
		return nil, nil
	}
	auths, err := registry.UserAuths(ctx, env, cfg.Registries.Credentials)
	if err != nil {
		return nil, err
	}
	return registry.SecretFiles(auths)
}

func mirrorsOf(cfg *clusterconfig.Cluster) map[string][]nodespec.Mirror {
	mirrors := map[string][]nodespec.Mirror{nodespec.MirrorsOfCaches: registry.MirrorsOf(registry.Specs(cfg.Registries))}
	if len(cfg.Registries.Mirrors) > 0 {
		mirrors[nodespec.MirrorsOfUser] = cfg.Registries.Mirrors
	}
	return mirrors
}

// startRegistries creates any missing registries and connects all of them to the cluster's network.
// A rollback keeps the registries, because other clusters may already be using them.
func (c *creation) startRegistries(background *steps.Group, b *provision.Placed) *steps.Task[struct{}] {
	specs := registry.Specs(b.Cfg.Registries)
	image := b.Image[b.Cfg.Nodes[0].Name]
	network := b.Facts.NetworkOf(b.Cfg.Name)
	return background.Go(func(ctx context.Context) error {
		if len(specs) == 0 {
			return nil
		}
		return c.do(ctx, "registries", "Starting registries", func(ctx context.Context, step status.Step) error {
			return xslices.Parallel(ctx, specs, func(ctx context.Context, s registryserver.Spec) error {
				err := registry.Ensure(ctx, b.Env, s, registry.ServerImage(b.Env, image, step), b.Cfg.Registries.Credentials)
				if err != nil {
					return err
				}
				return registry.Servers(b.Env).Connect(ctx, s, network)
			})
		})
	})
}
