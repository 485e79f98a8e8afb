package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kluster-project/kluster/internal/kubeconfig"
	"github.com/kluster-project/kluster/internal/naming"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// AdminConf is kubeadm's own kubeconfig, on every control plane.
const AdminConf = "/etc/kubernetes/admin.conf"

// Kubeconfig gives a cluster's kubeconfig: for use on the host or, with
// internal, from containers on the cluster's network.
func (m *Manager) Kubeconfig(ctx context.Context, cluster string, internal bool) ([]byte, error) {
	nodes, err := m.Provider.Nodes(ctx, provider.Selector{nodespec.LabelCluster: cluster})
	if err != nil {
		return nil, err
	}
	if len(nodes) == 0 {
		return nil, m.NoSuchCluster(ctx, cluster)
	}
	find := m.server
	if internal {
		find = func(context.Context, []provider.Node) (string, error) { return InternalServer(nodes) }
	}
	server, err := find(ctx, nodes)
	if err != nil {
		return nil, fmt.Errorf("cluster %q: %w", cluster, err)
	}
	for _, n := range nodes {
		if n.Labels[nodespec.LabelRole] != string(nodespec.RoleControlPlane) {
			continue
		}
		conf, err := m.ReadFile(ctx, n.ID, AdminConf)
		if errors.Is(err, provider.ErrNotFound) {
			continue // it is being added, and has yet to join
		}
		if err != nil {
			return nil, err
		}
		f, _ := FactsOf(nodes) // without facts it has kluster's names
		return kubeconfig.Rewrite(conf, m.ContextOf(f.Naming, cluster), server)
	}
	return nil, fmt.Errorf("cluster %q has no control plane", cluster)
}

// ShareKubeconfig stores a cluster's kubeconfig for the host cluster's pods, if there is a host cluster.
func (m *Manager) ShareKubeconfig(ctx context.Context, cluster string, machines []provider.Node) error {
	i := slices.IndexFunc(machines, IsLoadBalancer)
	if m.HostCluster() == nil || i < 0 {
		return nil
	}
	conf, err := m.Kubeconfig(ctx, cluster, true)
	if err != nil {
		return err
	}
	return m.HostCluster().ShareKubeconfig(ctx, machines[i].ID, conf)
}

// server is where the API is reached from here, now.
func (m *Manager) server(ctx context.Context, nodes []provider.Node) (string, error) {
	access, err := m.Provider.Access(ctx)
	if err != nil {
		return "", err
	}
	if err := m.JoinNetwork(ctx, NetworkOf(nodes), access); err != nil {
		return "", err
	}
	if err := m.KeepForward(ctx, nodes, access); err != nil {
		return "", err
	}
	return ServerOf(nodes, access)
}

// ReadFile reads a file of a machine, whether it runs or not.
func (m *Manager) ReadFile(ctx context.Context, id, path string) ([]byte, error) {
	files, err := m.readTree(ctx, id, path)
	if err != nil {
		return nil, err
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("%s is no file", path)
	}
	return files[0].Data, nil
}

// RemoveEntry takes a cluster's entry, as these creates made it, out of these
// kubeconfigs; one that does not exist is passed over.
func (m *Manager) RemoveEntry(ctx context.Context, paths []string, cluster string, creations []string) error {
	var errs []error
	for _, p := range paths {
		for _, entry := range m.entriesIn(p, cluster) {
			warning, err := kubeconfig.Remove(ctx, p, entry, creations)
			if warning != "" {
				m.Reporter.Note("%s", warning)
			}
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// entriesIn are the contexts in a kubeconfig that can be of a cluster of that name. One with
// kind's name is kind's own unless it says which create of kluster's made it.
func (m *Manager) entriesIn(path, cluster string) []string {
	conf, _ := os.ReadFile(path) // without the file there is no entry
	return slices.DeleteFunc(m.contextsOf(cluster), func(entry string) bool {
		return entry == naming.Kind.Context(cluster) && kubeconfig.CreationIn(conf, entry) == ""
	})
}

// UsualKubeconfigs are the files that may hold a cluster's entry: explicit, or else
// every file that kubectl reads. Where there is none to be found the cluster goes all
// the same.
func UsualKubeconfigs(explicit string) []string {
	if explicit != "" {
		return []string{explicit}
	}
	paths, _ := kubeconfig.Paths(os.Getenv) // without a home there is none
	return paths
}

// EntryCreations are the creates that a cluster's entries in these kubeconfigs are of.
func (m *Manager) EntryCreations(paths []string, cluster string) []string {
	var ids []string
	for _, p := range paths {
		conf, err := os.ReadFile(p)
		if err != nil {
			continue
		}
		for _, entry := range m.contextsOf(cluster) {
			if id := kubeconfig.CreationIn(conf, entry); id != "" {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// WithToldKubeconfig adds the file that the create of these nodes wrote to.
func WithToldKubeconfig(paths []string, nodes []provider.Node) []string {
	f, err := FactsOf(nodes)
	if err != nil || f.Kubeconfig == "" || slices.ContainsFunc(paths, sameFile(f.Kubeconfig)) {
		return paths
	}
	return append(paths, f.Kubeconfig)
}

// sameFile compares paths with an absolute one.
func sameFile(abs string) func(path string) bool {
	return func(path string) bool {
		path, err := filepath.Abs(path)
		return err == nil && path == abs
	}
}

// clientsOf makes clients of a cluster, through its load balancer as its users do.
func clientsOf(conf []byte) (kubernetes.Interface, dynamic.Interface, error) {
	rc, err := clientcmd.RESTConfigFromKubeConfig(conf)
	if err != nil {
		return nil, nil, fmt.Errorf("reading the admin's kubeconfig: %w", err)
	}
	// They wait by asking often; the default of 5 a second would show.
	rc.QPS, rc.Burst = 50, 100
	// The host's proxy is for what lies outside of it.
	rc.Proxy = func(*http.Request) (*url.URL, error) { return nil, nil }
	rc.WarningHandler = rest.NoWarnings{} // nobody asked for what is deprecated
	rc.Wrap(TracedTransport)
	client, err := kubernetes.NewForConfig(rc)
	if err != nil {
		return nil, nil, fmt.Errorf("making a client of the cluster: %w", err)
	}
	other, err := dynamic.NewForConfig(rc)
	if err != nil {
		return nil, nil, fmt.Errorf("making a client of the cluster: %w", err)
	}
	return client, other, nil
}

// ClientsOf makes clients of a cluster for its administrator, which is done with its kubeconfig.
func (m *Manager) ClientsOf(ctx context.Context, cluster string) (kubernetes.Interface, dynamic.Interface, error) {
	conf, err := m.Kubeconfig(ctx, cluster, false)
	if err != nil {
		return nil, nil, err
	}
	return m.Clients(conf)
}
