package suiteimages

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/images"
	"github.com/kluster-project/kluster/internal/cluster/registry"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/shell"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

const (
	// criRegistry is the unit that serves the images of cri-tools' specs in a node,
	// and criRegistryURL where.
	criRegistry    = "kluster-registry.service"
	criRegistryURL = "http://127.0.0.1:80"
)

// PrepareCRI gives every node of a cluster a registry of its own with the container
// images that cri-tools' specs pull, under the names that these have for them, and
// lists the images. The node takes itself for the registries that are in the names,
// so that the same is pulled whether it reaches them or not: it is of no other use
// any more.
func (m *Manager) PrepareCRI(ctx context.Context, name string) (placed []Placed, err error) {
	step := m.Reporter.Step("container images of cri-tools", 0)
	defer func() { step.End(err) }()
	nodes, _, err := m.MachinesOf(ctx, name)
	if err != nil {
		return nil, err
	}
	release, err := cache.UseCache(ctx, m.CacheDir)
	if err != nil {
		return nil, err
	}
	defer release()
	opts, err := images.New(m.Manager).BuildOptions(ctx, step)
	if err != nil {
		return nil, err
	}
	images, err := build.MakeCRIImages(ctx, opts)
	if err != nil {
		return nil, err
	}
	for _, n := range slices.DeleteFunc(slices.Clone(nodes), func(n provider.Node) bool { return !cluster.RunsContainers(n) }) {
		if err := m.serveInNode(ctx, n, images, images.Registries); err != nil {
			return nil, fmt.Errorf("registry in node %s: %w", n.Name, err)
		}
	}
	for _, img := range images.Placed {
		placed = append(placed, Placed{Ref: img.Ref, ID: img.Digest, StandIn: img.StandIn})
	}
	return placed, nil
}

// serveInNode starts a registry in a node in the place of others.
func (m *Manager) serveInNode(ctx context.Context, n provider.Node, archive images.Archive, registries []string) error {
	stream := images.StreamOf(archive)
	defer stream.Close()
	if err := m.Provider.CopyTo(ctx, n.ID, registry.Folder, stream); err != nil {
		return fmt.Errorf("copying the images: %w", err)
	}
	if err := m.pointAtItself(ctx, n, registries); err != nil {
		return err
	}
	serve := []string{nodespec.NodeBinary, "registry", registry.Folder, strings.TrimPrefix(criRegistryURL, "http://")}
	start := append([]string{"systemd-run", "--quiet", "--unit", criRegistry}, serve...)
	if err := m.Provider.Exec(ctx, n.ID, provider.Command{Args: start}); err != nil {
		return fmt.Errorf("starting it: %w", err)
	}
	return registry.New(m.Manager).WaitForRegistry(ctx, n, criRegistryURL, func(ctx context.Context) error {
		ask := provider.Command{Args: []string{"systemctl", "is-active", "--quiet", criRegistry}}
		if m.Provider.Exec(ctx, n.ID, ask) == nil {
			return nil
		}
		return fmt.Errorf("its program ended; see: kluster exec %s -- journalctl --unit %s", n.Name, criRegistry)
	})
}

// pointAtItself makes a node ask itself for images of registries, and nobody else: the
// registries' names lead to it too.
func (m *Manager) pointAtItself(ctx context.Context, n provider.Node, registries []string) error {
	line := "127.0.0.1 " + strings.Join(registries, " ")
	name := provider.Command{Args: []string{"sh", "-c", "echo " + shell.Quote(line) + " >> /etc/hosts"}}
	if err := m.Provider.Exec(ctx, n.ID, name); err != nil {
		return fmt.Errorf("naming the node as the registries: %w", err)
	}
	var list []nodespec.Mirror
	for _, host := range registries {
		list = append(list, nodespec.Mirror{Of: host, Endpoints: []string{criRegistryURL}})
	}
	return registry.New(m.Manager).SetMirrors(ctx, []provider.Node{n}, nodespec.MirrorsOfCluster, list)
}
