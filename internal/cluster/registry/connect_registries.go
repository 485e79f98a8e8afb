package registry

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/images"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/registries"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/provider"
)

// Options say which registries to make; they are for all clusters.
type Options struct {
	// Local is the local registry's port on the host (0: its default); nil for none.
	Local *int
	// Caches are those to make.
	Caches []config.Cache
}

// CreateRegistries makes registries that run, where they do not yet, and describes
// them.
func (m *Manager) CreateRegistries(ctx context.Context, opt Options) ([]registries.Info, error) {
	wanted := config.Registries{Caches: opt.Caches}
	if opt.Local != nil {
		wanted.Local = &config.LocalRegistry{HostPort: *opt.Local}
	}
	specs := Specs(wanted)
	group, groupCtx := errgroup.WithContext(ctx)
	for _, s := range specs {
		group.Go(func() error {
			step := m.Reporter.Step(s.Name(), 0)
			err := m.Hosted().Ensure(groupCtx, s, m.RegistryImage("", step))
			step.End(err)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	all, err := m.Registries(ctx)
	return slices.DeleteFunc(all, func(i registries.Info) bool { return !slices.Contains(specs, i.Spec) }), err
}

// Registries describes every registry that clusters share.
func (m *Manager) Registries(ctx context.Context) ([]registries.Info, error) {
	return m.Hosted().List(ctx)
}

// DeleteRegistries removes registries; see registries.Manager.Delete.
func (m *Manager) DeleteRegistries(ctx context.Context, names []string, force bool) ([]string, error) {
	return m.Hosted().Delete(ctx, names, force)
}

// ConnectRegistries gives a cluster that there is the registries of these names, or all
// when there are none, and names them. Pulls that begin afterwards use them.
func (m *Manager) ConnectRegistries(ctx context.Context, cluster string, names []string) ([]string, error) {
	if err := provider.Lacks(m.Provider.Abilities().Connector); err != nil {
		return nil, err
	}
	nodes, err := m.Existing(ctx, cluster)
	if err != nil {
		return nil, err
	}
	infos, err := m.Hosted().Choose(ctx, names)
	if err != nil {
		return nil, err
	}
	if len(infos) == 0 {
		return nil, failure.New("there is no registry", failure.Hint("make one with: kluster registry create"), failure.Exit(failure.CodeUsage))
	}
	return m.forEach(ctx, cluster, nodes, infos, "connecting %s to cluster %q: %w", m.connectRegistry)
}

// forEach does something with a cluster and each of some registries, and names those that are done.
func (m *Manager) forEach(
	ctx context.Context, name string, nodes []provider.Node, infos []registries.Info,
	failed string, do func(context.Context, string, registries.Spec, []provider.Node) error,
) (done []string, err error) {
	if slices.ContainsFunc(infos, func(i registries.Info) bool { return !i.Spec.IsCache() }) { // a ConfigMap announces it
		if err := m.CheckState(ctx, name, []cluster.State{cluster.Degraded, cluster.Creating, cluster.Incomplete, cluster.Locked}); err != nil {
			return nil, err
		}
	}
	for _, i := range infos {
		step := m.Reporter.Step(i.Name, 0)
		err := do(ctx, name, i.Spec, nodes)
		step.End(err)
		if err != nil {
			return done, fmt.Errorf(failed, i.Name, name, err)
		}
		done = append(done, i.Name)
	}
	return done, m.tellCaches(ctx, name, nodes)
}

// connectRegistry gives a cluster one registry, but its nodes do not know yet what a
// cache is for.
func (m *Manager) connectRegistry(ctx context.Context, name string, s registries.Spec, nodes []provider.Node) error {
	if err := m.Hosted().Ensure(ctx, s, m.RegistryImage("", m.Reporter)); err != nil {
		return err
	}
	if err := m.Hosted().Connect(ctx, s, cluster.NetworkOf(nodes)); err != nil || s.IsCache() {
		return err
	}
	if err := m.openRegistrySockets(ctx, s, nodes); err != nil {
		return err
	}
	_, client, err := m.ClientsOf(ctx, name)
	if err != nil {
		return err
	}
	hosting, err := Hosting(s)
	if err != nil {
		return err
	}
	return cluster.ApplyObject(ctx, client, hosting)
}

// DisconnectRegistries takes the registries of these names from a cluster, or all that it
// uses when there are none, and names them. They stay for others.
func (m *Manager) DisconnectRegistries(ctx context.Context, cluster string, names []string) ([]string, error) {
	nodes, err := m.Existing(ctx, cluster)
	if err != nil {
		return nil, err
	}
	infos, err := m.Hosted().Choose(ctx, names)
	if err != nil {
		return nil, err
	}
	infos = slices.DeleteFunc(infos, func(i registries.Info) bool { return !slices.Contains(i.Clusters, cluster) })
	if len(infos) == 0 {
		return nil, failure.New(fmt.Sprintf("cluster %q uses none of these registries", cluster), failure.Hint("see: kluster registry list"), failure.Exit(failure.CodeUsage))
	}
	return m.forEach(ctx, cluster, nodes, infos, "disconnecting %s from cluster %q: %w", m.disconnectRegistry)
}

// disconnectRegistry takes back what connectRegistry has done, the network last: what
// failed before can be done again. On a network that clusters share it stays for the others.
func (m *Manager) disconnectRegistry(ctx context.Context, name string, s registries.Spec, nodes []provider.Node) error {
	if !s.IsCache() {
		if err := m.unannounceRegistry(ctx, name); err != nil {
			return err
		}
		if err := m.closeRegistrySockets(ctx, s, nodes); err != nil {
			return err
		}
	}
	if f, err := cluster.FactsOf(nodes); err == nil && f.Network != "" {
		return nil
	}
	return m.Hosted().Disconnect(ctx, s, name)
}

func (m *Manager) unannounceRegistry(ctx context.Context, name string) error {
	_, client, err := m.ClientsOf(ctx, name)
	if err != nil {
		return err
	}
	err = client.Resource(cluster.ConfigMaps).Namespace(hostingNamespace).Delete(ctx, hostingName, metav1.DeleteOptions{})
	return cluster.Ignore(err, apierrors.IsNotFound)
}

// closeRegistrySockets ends what openRegistrySockets has begun. All nodes must run for
// that: else one would listen again when it boots.
func (m *Manager) closeRegistrySockets(ctx context.Context, s registries.Spec, nodes []provider.Node) error {
	for _, n := range nodes {
		if !cluster.IsLoadBalancer(n) && n.State != provider.StateRunning {
			return failure.With(fmt.Errorf("node %s does not run", n.Name), failure.Hint("start it first: kluster node start %s", n.Name), failure.Exit(failure.CodeHost))
		}
	}
	return eachNode(ctx, nodes, func(ctx context.Context, n provider.Node) error {
		return m.inNode(ctx, n,
			[]string{"systemctl", "stop", registrySocket(s), strings.TrimSuffix(registrySocket(s), ".socket") + ".service"},
			[]string{"rm", "-f", registryLink(s)}, []string{"systemctl", "daemon-reload"})
	})
}

// inNode runs commands in a node, one after the other.
func (m *Manager) inNode(ctx context.Context, n provider.Node, commands ...[]string) error {
	for _, args := range commands {
		if err := m.Provider.Exec(ctx, n.ID, provider.Command{Args: args}); err != nil {
			return err
		}
	}
	return nil
}

// openRegistrySockets makes nodes that there are listen for pulls from the local
// registry; those that do not run do so when they boot.
func (m *Manager) openRegistrySockets(ctx context.Context, s registries.Spec, nodes []provider.Node) error {
	files := Files(&config.LocalRegistry{HostPort: s.HostPort})
	return eachNode(ctx, nodes, func(ctx context.Context, n provider.Node) error {
		if err := m.PutFiles(ctx, n, files...); err != nil || n.State != provider.StateRunning {
			return err
		}
		return m.inNode(ctx, n, []string{"systemctl", "daemon-reload"}, []string{"systemctl", "start", registrySocket(s)})
	})
}

// tellCaches tells nodes of every cache that their cluster is connected to.
func (m *Manager) tellCaches(ctx context.Context, cluster string, nodes []provider.Node) error {
	infos, err := m.Registries(ctx)
	if err != nil {
		return err
	}
	var specs []registries.Spec
	for _, i := range infos {
		if slices.Contains(i.Clusters, cluster) {
			specs = append(specs, i.Spec)
		}
	}
	return m.SetMirrors(ctx, nodes, nodespec.MirrorsOfCaches, MirrorsOf(specs))
}

// Hosted manages the registries that clusters share.
func (m *Manager) Hosted() *registries.Manager { return registries.New(m.Provider, m.Reporter) }

// RegistryImage returns a node image that holds the registry binary: prefer if it does, else any
// in the engine. A new one is prefer with the registry added, so that they share their layers.
func (m *Manager) RegistryImage(prefer string, to status.Reporter) func(context.Context) (string, error) {
	return func(ctx context.Context) (ref string, err error) {
		held, err := images.New(m.Manager).Images(ctx)
		if err != nil {
			return "", err
		}
		if i := slices.IndexFunc(held, func(i images.Info) bool { return i.Ref == prefer }); i > 0 {
			held[0], held[i] = held[i], held[0]
		}
		for _, i := range held {
			if slices.Contains(images.ExtraOf(i.Manifest), registries.Component) {
				return i.Ref, nil
			}
		}
		spec := images.Options{Extra: []string{registries.Component}}
		if len(held) > 0 && held[0].Ref == prefer {
			spec.Kubernetes, spec.Runtimes = held[0].Manifest.Kubernetes, held[0].Manifest.Runtimes
		}
		step := to.Step("registry image", 0)
		defer func() { step.End(err) }()
		return images.New(m.Manager).FindImage(ctx, spec, "", step)
	}
}

// Specs are the registries that a configuration asks for.
func Specs(r config.Registries) []registries.Spec {
	var specs []registries.Spec
	if r.Local != nil {
		specs = append(specs, registries.Local(r.Local.HostPort))
	}
	for _, c := range r.Caches {
		specs = append(specs, registries.Cache(c.Registry, c.URL))
	}
	return specs
}

// MirrorsOf are the caches among registries, as nodes are told of them.
func MirrorsOf(specs []registries.Spec) []nodespec.Mirror {
	var list []nodespec.Mirror
	for _, s := range specs {
		if s.IsCache() {
			list = append(list, nodespec.Mirror{Of: s.Upstream, Endpoints: []string{s.Endpoint()}})
		}
	}
	return list
}

// registrySocket is the unit that makes the local registry answer on a node's loopback
// address, under the host's name for it.
func registrySocket(s registries.Spec) string {
	return "kluster-registry@" + strconv.Itoa(s.HostPort) + ".socket"
}

// Files are what a node needs for the local registry, nil for none.
func Files(local *config.LocalRegistry) []nodespec.File {
	if local == nil {
		return nil
	}
	return []nodespec.File{{
		Path: registryLink(registries.Local(local.HostPort)),
		Link: "/usr/lib/systemd/system/kluster-registry@.socket",
	}}
}

// registryLink is what has a node listen when it boots.
func registryLink(s registries.Spec) string {
	return path.Join("/etc/systemd/system/sockets.target.wants", registrySocket(s))
}

// hostingName and hostingNamespace are of what Hosting gives.
const (
	hostingName      = "local-registry-hosting"
	hostingNamespace = metav1.NamespacePublic
)

// Hosting is the ConfigMap by which tools that push images find the registry
// of a cluster (KEP-1755, "Communicating a local registry").
func Hosting(s registries.Spec) (*unstructured.Unstructured, error) {
	text, err := yaml.Marshal(map[string]string{
		"host": s.Address(), "hostFromContainerRuntime": s.Address(), "hostFromClusterNetwork": s.HostPortInCluster(),
		"help": "kluster registry --help",
	})
	if err != nil {
		return nil, fmt.Errorf("encoding where the registry is: %w", err)
	}
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "ConfigMap",
		"metadata": map[string]any{"name": hostingName, "namespace": hostingNamespace},
		"data":     map[string]any{"localRegistryHosting.v1": string(text)},
	}}, nil
}
