package testimages

import (
	"context"
	"fmt"
	"strings"

	"al.essio.dev/pkg/shellescape"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/registry"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

const (
	// The systemd unit and URL of the in-node registry that serves the cri-tools test images.
	criRegistry    = "kluster-registry.service"
	criRegistryURL = "http://127.0.0.1:80"
)

// PrepareCRI serves the cri-tools test images from a registry in every node, and returns the
// images. It makes that registry the mirror of the upstream ones, so tests need no internet
// access. This makes the nodes unusable for other suites.
func PrepareCRI(ctx context.Context, env *cluster.Env, name string) (placed []Placed, err error) {
	step := env.Reporter.Step("Loading cri-tools images", 0)
	defer func() { step.End(err) }()
	c, err := cluster.Open(ctx, env, name)
	if err != nil {
		return nil, err
	}
	release, err := cache.UseCache(ctx, env.CacheDir)
	if err != nil {
		return nil, err
	}
	defer release()
	opts, err := nodeimages.BuildOptions(ctx, env, step)
	if err != nil {
		return nil, err
	}
	images, err := build.MakeCRIImages(ctx, opts)
	if err != nil {
		return nil, err
	}
	for _, n := range xslices.Filter(c.Machines, cluster.Node.RunsContainers) {
		if opts.Offline || opts.Downloads.Disabled() != "" {
			if err := blockRegistries(ctx, n, images.Registries); err != nil {
				return nil, err
			}
		}
		if err := serveInNode(ctx, n, images, images.Registries); err != nil {
			return nil, fmt.Errorf("setting up registry in node %s: %w", n.Name, err)
		}
	}
	for _, img := range images.Placed {
		placed = append(placed, Placed{Ref: img.Ref, ID: img.Digest, StandIn: img.StandIn})
	}
	return placed, nil
}

// serveInNode starts a registry in a node. The node then pulls from it instead of from the given
// upstream registries.
func serveInNode(ctx context.Context, n cluster.Node, archive nodeimages.Archive, registries []string) error {
	stream := nodeimages.StreamOf(archive)
	defer stream.Close()
	if err := n.Env.Provider.CopyTo(ctx, n.ID, registry.ImagesDir, stream); err != nil {
		return fmt.Errorf("copying images: %w", err)
	}
	if err := mirrorLocally(ctx, n, registries); err != nil {
		return err
	}
	serve := []string{nodespec.NodeBinary, "registry", registry.ImagesDir, strings.TrimPrefix(criRegistryURL, "http://")}
	start := append([]string{"systemd-run", "--quiet", "--unit", criRegistry}, serve...)
	if err := n.Exec(ctx, provider.Command{Args: start}); err != nil {
		return fmt.Errorf("starting registry: %w", err)
	}
	return registry.WaitForRegistry(ctx, n, criRegistryURL, func(ctx context.Context) error {
		isActive := provider.Command{Args: []string{"systemctl", "is-active", "--quiet", criRegistry}}
		if n.Exec(ctx, isActive) == nil {
			return nil
		}
		return fmt.Errorf("the registry exited; for its logs, run: kluster exec %s -- journalctl --unit %s", n.Name, criRegistry)
	})
}

// blockRegistries maps the hostnames of registries to 127.0.0.1, so that pulls cannot fall back to upstream.
func blockRegistries(ctx context.Context, n cluster.Node, registries []string) error {
	line := "127.0.0.1 " + strings.Join(registries, " ")
	name := provider.Command{Args: []string{"sh", "-c", "echo " + shellescape.Quote(line) + " >> /etc/hosts"}}
	if err := n.Exec(ctx, name); err != nil {
		return fmt.Errorf("adding registry hosts to /etc/hosts of node %s: %w", n.Name, err)
	}
	return nil
}

// mirrorLocally makes the in-node registry the mirror for the given registries.
func mirrorLocally(ctx context.Context, n cluster.Node, registries []string) error {
	list := xslices.Map(registries, func(host string) nodespec.Mirror {
		return nodespec.Mirror{Of: host, Endpoints: []string{criRegistryURL}}
	})
	return registry.SetMirrors(ctx, []cluster.Node{n}, nodespec.MirrorsOfCluster, list)
}
