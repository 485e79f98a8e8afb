// Package registry connects clusters to the local registry, to pull-through caches and to private
// registries.
package registry

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/hostcheck"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/registryserver"
	"github.com/kluster-project/kluster/provider"
)

// Options selects the registries to create. They are shared by all clusters.
type Options struct {
	// Local is the local registry's host port. Nil means no local registry; 0 means the default.
	Local *int
	// Caches are the pull-through caches to create.
	Caches []clusterconfig.Cache
}

// Create ensures that the requested registries are running and returns them.
func Create(ctx context.Context, env *cluster.Env, opt Options) ([]registryserver.Info, error) {
	wanted := clusterconfig.Registries{Caches: opt.Caches}
	if opt.Local != nil {
		wanted.Local = &clusterconfig.LocalRegistry{HostPort: *opt.Local}
	}
	specs := Specs(wanted)
	err := xslices.Parallel(ctx, specs, func(ctx context.Context, s registryserver.Spec) error {
		step := env.Reporter.Step(s.Name(), 0)
		err := Ensure(ctx, env, s, ServerImage(env, "", step), nil)
		step.End(err)
		return err
	})
	if err != nil {
		return nil, err
	}

	if opt.Local != nil {
		host, err := env.Provider.Host(ctx)
		if err != nil {
			return nil, err
		}
		if advice := hostcheck.LocalPush(host, registryserver.Local(*opt.Local).Address()); advice != "" {
			env.Reporter.Note("warning: %s", advice)
		}
	}

	all, err := List(ctx, env)
	return slices.DeleteFunc(all, func(i registryserver.Info) bool { return !slices.Contains(specs, i.Spec) }), err
}

// Ensure starts a registry. A cache gets the user's login only if logins names its registry.
func Ensure(ctx context.Context, env *cluster.Env, s registryserver.Spec, image func(context.Context) (string, error), logins []string) error {
	if err := Servers(env).Ensure(ctx, s, image); err != nil {
		return err
	}
	return Servers(env).ShareLogin(ctx, s, logins)
}

// List returns all shared registries.
func List(ctx context.Context, env *cluster.Env) ([]registryserver.Info, error) {
	return Servers(env).List(ctx)
}

// Delete removes shared registries; see registryserver.Servers.Delete.
func Delete(ctx context.Context, env *cluster.Env, names []string, force bool) ([]string, error) {
	return Servers(env).Delete(ctx, names, force)
}

// Connect connects an existing cluster to the named registries and returns their names. An empty
// list selects all registries. The change applies to later pulls.
func Connect(ctx context.Context, env *cluster.Env, clusterName string, names []string) ([]string, error) {
	if err := provider.Lacks(env.Provider.Abilities().Connector); err != nil {
		return nil, err
	}
	c, err := cluster.Open(ctx, env, clusterName)
	if err != nil {
		return nil, err
	}
	infos, err := Servers(env).Choose(ctx, names)
	if err != nil {
		return nil, err
	}
	if len(infos) == 0 {
		return nil, failure.New("no registries found", failure.Hint("create one: kluster registry create"), failure.Exit(failure.CodeUsage))
	}
	return forEach(ctx, c, infos, "connecting %s to cluster %q: %w", connectRegistry)
}

// forEach runs the callback for each registry and then updates the nodes' mirrors. It returns the
// names of the registries for which the callback succeeded.
func forEach(
	ctx context.Context, c *cluster.Cluster, infos []registryserver.Info,
	failed string, do func(context.Context, *cluster.Cluster, registryserver.Spec) error,
) (done []string, err error) {
	if slices.ContainsFunc(infos, func(i registryserver.Info) bool { return !i.Spec.IsCache() }) { // the local registry needs the API server for its ConfigMap
		if err := clusterstate.Check(ctx, c.Env, c.Name, []clusterstate.State{clusterstate.Degraded, clusterstate.Creating, clusterstate.Incomplete, clusterstate.Locked}); err != nil {
			return nil, err
		}
	}
	for _, i := range infos {
		step := c.Reporter.Step(i.Name, 0)
		err := do(ctx, c, i.Spec)
		step.End(err)
		if err != nil {
			return done, fmt.Errorf(failed, i.Name, c.Name, err)
		}
		done = append(done, i.Name)
	}
	return done, configureCaches(ctx, c.Env, c.Name, c.Machines)
}

// connectRegistry connects a cluster to one registry. For a cache, the caller must still configure
// the nodes with configureCaches.
func connectRegistry(ctx context.Context, c *cluster.Cluster, s registryserver.Spec) error {
	if err := Ensure(ctx, c.Env, s, ServerImage(c.Env, "", c.Reporter), nil); err != nil {
		return err
	}
	if err := Servers(c.Env).Connect(ctx, s, cluster.NetworkOf(c.Machines)); err != nil || s.IsCache() {
		return err
	}
	if err := openRegistrySockets(ctx, s, c.Machines); err != nil {
		return err
	}
	if err := c.Connect(ctx); err != nil {
		return err
	}
	hosting, err := Hosting(s)
	if err != nil {
		return err
	}
	return apicall.ApplyObject(ctx, c.Dynamic, hosting)
}

// Disconnect disconnects a cluster from the named registries and returns their names. An empty list
// selects all registries. The registries keep running.
func Disconnect(ctx context.Context, env *cluster.Env, clusterName string, names []string) ([]string, error) {
	c, err := cluster.Open(ctx, env, clusterName)
	if err != nil {
		return nil, err
	}
	infos, err := Servers(env).Choose(ctx, names)
	if err != nil {
		return nil, err
	}
	infos = slices.DeleteFunc(infos, func(i registryserver.Info) bool { return !slices.Contains(i.Clusters, clusterName) })
	if len(infos) == 0 {
		return nil, failure.New(fmt.Sprintf("cluster %q is not connected to any of these registries", clusterName), failure.Hint("list the registries and their clusters: kluster registry list"), failure.Exit(failure.CodeUsage))
	}
	return forEach(ctx, c, infos, "disconnecting %s from cluster %q: %w", disconnectRegistry)
}

// disconnectRegistry undoes connectRegistry. It detaches the registry from the cluster's network
// last, so that a failed call can be retried. It skips that step if the network is shared.
func disconnectRegistry(ctx context.Context, c *cluster.Cluster, s registryserver.Spec) error {
	if !s.IsCache() {
		if err := deleteHostingConfigMap(ctx, c); err != nil {
			return err
		}
		if err := closeRegistrySockets(ctx, s, c.Machines); err != nil {
			return err
		}
	}
	if f, err := cluster.FactsOf(c.Machines); err == nil && f.Network != "" {
		return nil
	}
	return Servers(c.Env).Disconnect(ctx, s, c.Name)
}

func deleteHostingConfigMap(ctx context.Context, c *cluster.Cluster) error {
	if err := c.Connect(ctx); err != nil {
		return err
	}
	err := c.Dynamic.Resource(apicall.ConfigMaps).Namespace(hostingNamespace).Delete(ctx, hostingName, metav1.DeleteOptions{})
	return apicall.Ignore(err, apierrors.IsNotFound)
}

// closeRegistrySockets removes the local registry's localhost port from each node. It fails if a
// node is stopped, because that node would reopen the port at boot.
func closeRegistrySockets(ctx context.Context, s registryserver.Spec, nodes []cluster.Node) error {
	if err := cluster.RequireRunning(slices.DeleteFunc(slices.Clone(nodes), cluster.Node.IsLoadBalancer)...); err != nil {
		return err
	}
	return eachNode(ctx, nodes, func(ctx context.Context, n cluster.Node) error {
		return inNode(ctx, n,
			[]string{"systemctl", "stop", registrySocket(s), strings.TrimSuffix(registrySocket(s), ".socket") + ".service"},
			[]string{"rm", "-f", registryLink(s)}, []string{"systemctl", "daemon-reload"})
	})
}

func inNode(ctx context.Context, n cluster.Node, commands ...[]string) error {
	for _, args := range commands {
		if err := n.Exec(ctx, provider.Command{Args: args}); err != nil {
			return err
		}
	}
	return nil
}

// openRegistrySockets makes the local registry reachable on localhost in each node. On a stopped
// node, this takes effect at the next boot.
func openRegistrySockets(ctx context.Context, s registryserver.Spec, nodes []cluster.Node) error {
	files := Files(&clusterconfig.LocalRegistry{HostPort: s.HostPort})
	return eachNode(ctx, nodes, func(ctx context.Context, n cluster.Node) error {
		if err := n.PutFiles(ctx, files...); err != nil || n.State != provider.StateRunning {
			return err
		}
		return inNode(ctx, n, []string{"systemctl", "daemon-reload"}, []string{"systemctl", "start", registrySocket(s)})
	})
}

// configureCaches configures every connected cache as a mirror on the nodes.
func configureCaches(ctx context.Context, env *cluster.Env, cluster string, nodes []cluster.Node) error {
	infos, err := List(ctx, env)
	if err != nil {
		return err
	}
	var specs []registryserver.Spec
	for _, i := range infos {
		if slices.Contains(i.Clusters, cluster) {
			specs = append(specs, i.Spec)
		}
	}
	return SetMirrors(ctx, nodes, nodespec.MirrorsOfCaches, MirrorsOf(specs))
}

// Servers returns the manager for the shared registries.
func Servers(env *cluster.Env) *registryserver.Servers {
	return registryserver.New(env.Provider, env.Reporter)
}

// ServerImage returns a function that finds or builds a node image containing the registry binary.
// It checks the preferred image first. A newly built image uses the same Kubernetes version and
// runtimes as the preferred image, so that they share layers.
func ServerImage(env *cluster.Env, prefer string, to status.Reporter) func(context.Context) (string, error) {
	return func(ctx context.Context) (ref string, err error) {
		held, err := nodeimages.List(ctx, env)
		if err != nil {
			return "", err
		}
		if i := slices.IndexFunc(held, func(i nodeimages.Info) bool { return i.Ref == prefer }); i > 0 {
			held[0], held[i] = held[i], held[0]
		}
		for _, i := range held {
			if slices.Contains(nodeimages.ExtraOf(i.Manifest), registryserver.Component) {
				return i.Ref, nil
			}
		}
		spec := nodeimages.Options{Extra: []string{registryserver.Component}}
		if len(held) > 0 && held[0].Ref == prefer {
			spec.Kubernetes, spec.Runtimes = held[0].Manifest.Kubernetes, held[0].Manifest.Runtimes
		}
		step := to.Step("Preparing the registry image", 0)
		defer func() { step.End(err) }()
		return nodeimages.Find(ctx, env, spec, "", step)
	}
}

// Specs returns the registries that a configuration requests.
func Specs(r clusterconfig.Registries) []registryserver.Spec {
	var specs []registryserver.Spec
	if r.Local != nil {
		specs = append(specs, registryserver.Local(r.Local.HostPort))
	}
	for _, c := range r.Caches {
		specs = append(specs, registryserver.Cache(c.Registry, c.URL))
	}
	return specs
}

// MirrorsOf returns the mirror configuration for the caches in specs.
func MirrorsOf(specs []registryserver.Spec) []nodespec.Mirror {
	var list []nodespec.Mirror
	for _, s := range specs {
		if s.IsCache() {
			list = append(list, nodespec.Mirror{Of: s.Upstream, Endpoints: []string{s.Endpoint()}})
		}
	}
	return list
}

// registrySocket returns the name of the systemd socket unit that exposes the local registry inside
// a node, at the same localhost port as on the host.
func registrySocket(s registryserver.Spec) string {
	return "kluster-registry@" + strconv.Itoa(s.HostPort) + ".socket"
}

// Files returns the files that a node needs to use the local registry, or nil if it is disabled.
func Files(local *clusterconfig.LocalRegistry) []nodespec.File {
	if local == nil {
		return nil
	}
	return []nodespec.File{{
		Path: registryLink(registryserver.Local(local.HostPort)),
		Link: "/usr/lib/systemd/system/kluster-registry@.socket",
	}}
}

// registryLink returns the path of the symlink that enables the socket unit at boot.
func registryLink(s registryserver.Spec) string {
	return path.Join("/etc/systemd/system/sockets.target.wants", registrySocket(s))
}

// hostingName and hostingNamespace identify the ConfigMap that Hosting returns.
const (
	hostingName      = "local-registry-hosting"
	hostingNamespace = metav1.NamespacePublic
)

// Hosting returns the ConfigMap that advertises the local registry to tools that push images
// (KEP-1755, "Communicating a local registry").
func Hosting(s registryserver.Spec) (*unstructured.Unstructured, error) {
	text, err := yaml.Marshal(map[string]string{
		"host": s.Address(), "hostFromContainerRuntime": s.Address(), "hostFromClusterNetwork": s.HostPortInCluster(),
		"help": "kluster registry --help",
	})
	if err != nil {
		return nil, fmt.Errorf("encoding the local-registry-hosting ConfigMap: %w", err)
	}
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "v1", "kind": "ConfigMap",
		"metadata": map[string]any{"name": hostingName, "namespace": hostingNamespace},
		"data":     map[string]any{"localRegistryHosting.v1": string(text)},
	}}, nil
}
