package cluster

import (
	"cmp"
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

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/naming"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/kube/kubeconfig"
	"github.com/kluster-project/kluster/provider"
)

// AdminConf is the path of kubeadm's admin kubeconfig on every control plane.
const AdminConf = nodespec.AdminConf

// Kubeconfig returns a cluster's kubeconfig for use on the host. If internal is true, the
// kubeconfig is for containers on the cluster's network instead.
func (env *Env) Kubeconfig(ctx context.Context, cluster string, internal bool) ([]byte, error) {
	nodes, err := env.Provider.Nodes(ctx, provider.Selector{nodespec.LabelCluster: cluster})
	if err != nil {
		return nil, err
	}
	if len(nodes) == 0 {
		return nil, env.NoSuchCluster(ctx, cluster)
	}
	find := env.server
	if internal {
		find = func(context.Context, []provider.Node) (string, error) { return InternalServer(nodes) }
	}
	server, err := find(ctx, nodes)
	if err != nil {
		return nil, fmt.Errorf("cluster %q: %w", cluster, err)
	}
	for _, n := range xslices.Filter(nodes, IsControlPlane) {
		conf, err := env.ReadFile(ctx, n.ID, AdminConf)
		if errors.Is(err, provider.ErrNotFound) {
			continue // the node is being added and has not joined yet
		}
		if err != nil {
			return nil, err
		}
		f, _ := FactsOf(nodes) // on error, assume kluster's naming scheme
		return kubeconfig.Rewrite(conf, env.ContextOf(f.Naming, cluster), server)
	}
	return nil, fmt.Errorf("cluster %q has no control plane", cluster)
}

// ShareKubeconfig applies only to a cluster whose nodes run as pods. It stores the cluster's
// kubeconfig in the host cluster, so that other pods there can use it.
func (env *Env) ShareKubeconfig(ctx context.Context, cluster string, machines []provider.Node) error {
	i := slices.IndexFunc(machines, IsLoadBalancer)
	if env.HostCluster() == nil || i < 0 {
		return nil
	}
	conf, err := env.Kubeconfig(ctx, cluster, true)
	if err != nil {
		return err
	}
	return env.HostCluster().ShareKubeconfig(ctx, machines[i].ID, conf)
}

// server returns the URL at which this process can reach the API server. If necessary, it first
// joins the cluster's network or starts a port forward.
func (env *Env) server(ctx context.Context, nodes []provider.Node) (string, error) {
	access, err := env.Provider.Access(ctx)
	if err != nil {
		return "", err
	}
	if err := env.JoinNetwork(ctx, NetworkOf(nodes), access); err != nil {
		return "", err
	}
	if err := env.KeepForward(ctx, nodes, access); err != nil {
		return "", err
	}
	return ServerOf(nodes, access)
}

// ReadFile reads a file from a machine, which need not be running.
func (env *Env) ReadFile(ctx context.Context, id, path string) ([]byte, error) {
	files, err := env.readTree(ctx, id, path)
	if err != nil {
		return nil, err
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("%s is not a file", path)
	}
	return files[0].Data, nil
}

// RemoveEntry removes a cluster from the given kubeconfig files, skipping missing files. It removes
// only entries with one of the given creation IDs, so another cluster of the same name is kept.
func (env *Env) RemoveEntry(ctx context.Context, paths []string, cluster string, creations []string) error {
	var errs []error
	for _, p := range paths {
		for _, entry := range env.entriesIn(p, cluster) {
			warning, err := kubeconfig.Remove(ctx, p, entry, creations)
			if warning != "" {
				env.Reporter.Note("%s", warning)
			}
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// entriesIn returns the context names in a kubeconfig file that may belong to the cluster. A
// context with a kind-style name is assumed to belong to kind, unless it has a kluster creation ID.
func (env *Env) entriesIn(path, cluster string) []string {
	conf, _ := os.ReadFile(path) // a missing file has no entries
	return slices.DeleteFunc(env.contextsOf(cluster), func(entry string) bool {
		return entry == naming.Kind.Context(cluster) && kubeconfig.CreationIn(conf, entry) == ""
	})
}

// CandidateKubeconfigs returns the files that may hold a cluster's entry: the given path or, by
// default, all files that kubectl reads. Finding no files is not an error, because deleting a
// cluster must work without a kubeconfig.
func CandidateKubeconfigs(explicit string) []string {
	if explicit != "" {
		return []string{explicit}
	}
	paths, _ := kubeconfig.Paths(os.Getenv) // no home directory means no kubeconfig
	return paths
}

// EntryCreations returns the creation IDs that the given kubeconfig files hold for a cluster name.
// These IDs distinguish clusters that have the same name.
func (env *Env) EntryCreations(paths []string, cluster string) []string {
	var ids []string
	for _, p := range paths {
		conf, _ := os.ReadFile(p) // a missing file has no entries
		for _, entry := range env.contextsOf(cluster) {
			if id := kubeconfig.CreationIn(conf, entry); id != "" {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// WithRecordedKubeconfig returns the given paths plus the kubeconfig file that was updated when the
// cluster was created.
func WithRecordedKubeconfig(paths []string, nodes []provider.Node) []string {
	f, err := FactsOf(nodes)
	if err != nil || f.Kubeconfig == "" || slices.ContainsFunc(paths, sameFile(f.Kubeconfig)) {
		return paths
	}
	return append(paths, f.Kubeconfig)
}

// sameFile returns a function that reports whether its argument resolves to the given absolute
// path.
func sameFile(abs string) func(path string) bool {
	return func(path string) bool {
		path, err := filepath.Abs(path)
		return err == nil && path == abs
	}
}

// clientsOf returns clients for a kubeconfig. Like a user's clients, they connect through the load
// balancer.
func clientsOf(conf []byte) (kubernetes.Interface, dynamic.Interface, error) {
	rc, err := clientcmd.RESTConfigFromKubeConfig(conf)
	if err != nil {
		return nil, nil, fmt.Errorf("reading the admin kubeconfig: %w", err)
	}
	// Callers poll frequently, and the default of 5 QPS would slow them down.
	rc.QPS, rc.Burst = 50, 100
	// Bypass the host's HTTP proxy, which is meant for external traffic.
	rc.Proxy = func(*http.Request) (*url.URL, error) { return nil, nil }
	rc.WarningHandler = rest.NoWarnings{} // deprecation warnings are of no use to the user here
	rc.Wrap(TracedTransport)
	client, typedErr := kubernetes.NewForConfig(rc)
	other, dynamicErr := dynamic.NewForConfig(rc)
	if err := cmp.Or(typedErr, dynamicErr); err != nil {
		return nil, nil, fmt.Errorf("creating a Kubernetes client: %w", err)
	}
	return client, other, nil
}

// ClientsOf returns clients that use the cluster's admin kubeconfig.
func (env *Env) ClientsOf(ctx context.Context, cluster string) (kubernetes.Interface, dynamic.Interface, error) {
	conf, err := env.Kubeconfig(ctx, cluster, false)
	if err != nil {
		return nil, nil, err
	}
	return env.Clients(conf)
}
