package cluster

import (
	"context"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"time"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/provider"
)

// Env holds the provider and the settings that all cluster operations share.
type Env struct {
	Provider   provider.Provider
	Reporter   status.Reporter
	CacheDir   string
	Binary     string
	Clients    func(conf []byte) (kubernetes.Interface, dynamic.Interface, error)
	Repository string                           // see Options
	LookupEnv  func(name string) (string, bool) // see Options
	Readyz     func(ctx context.Context, client *http.Client, server string) error
}

// Options configures an Env.
type Options struct {
	// Reporter receives the progress of long operations.
	Reporter status.Reporter
	// CacheDir holds built components and the logs of failed cluster creations.
	CacheDir string
	// Images is the repository of published node images, such as "ghcr.io/kluster-project/node".
	// Empty means none.
	Images string
	// Binary is the path of the kluster binary, used to start background processes. If it is empty,
	// faults that are undone by such a process are unavailable.
	Binary string
	// LookupEnv reads the environment variables that configure downloads. If it is nil, nothing is
	// downloaded from upstream.
	LookupEnv func(name string) (string, bool)
}

// New returns an Env for the clusters of provider p.
func New(p provider.Provider, o Options) *Env {
	return &Env{Provider: p, Reporter: o.Reporter, CacheDir: o.CacheDir, Binary: o.Binary, Repository: o.Images, LookupEnv: o.LookupEnv, Clients: clientsOf, Readyz: readyz}
}

// ImageStore returns the host's image store.
func (env *Env) ImageStore() provider.ImageStore { return env.Provider.Abilities().Images }

// HostCluster returns the Kubernetes cluster that runs the nodes as pods, or nil if a container
// engine runs them.
func (env *Env) HostCluster() provider.HostCluster { return env.Provider.Abilities().HostCluster }

// ContextOf returns the name of a cluster's kubeconfig context.
func (env *Env) ContextOf(names naming.Scheme, cluster string) string {
	if h := env.HostCluster(); h != nil {
		return naming.Hosted(cluster, h.Name())
	}
	return names.Context(cluster)
}

// ContextsOf returns the cluster's context name under each naming scheme, kluster's first.
func (env *Env) ContextsOf(cluster string) []string {
	return slices.Compact([]string{env.ContextOf(naming.Kluster, cluster), env.ContextOf(naming.Kind, cluster)})
}

// APIHost returns the host name of a cluster's API endpoint. A node's /etc/hosts points it at the node's own
// proxy. For other containers on the network, it is the load balancer.
func APIHost(cluster string) string { return cluster + "-api" }

// RollbackTimeout is the timeout for cleaning up after a failed operation. The cleanup needs its
// own context, because the operation's context may already be canceled.
const RollbackTimeout = 2 * time.Minute

// InspectTimeout is the timeout for inspecting one node, so that a stuck node does not block a
// command that inspects several.
const InspectTimeout = 10 * time.Second

// Background returns a command that runs kluster with the same provider as env. The command runs in
// a new session, so that signals from the terminal do not reach it.
func (env *Env) Background(args ...string) *exec.Cmd {
	cmd := exec.Command(env.Binary, args...) //nolint:noctx // it outlives this process
	cmd.Dir, cmd.Env = "/", append(os.Environ(), env.ProviderEnv()...)
	host.Detach(cmd)
	return cmd
}

// CommandEnv returns the environment of a user's command that tests a cluster. kubectl, kind and
// kluster then use that cluster by default.
func (env *Env) CommandEnv(cluster, kubeconfig string) []string {
	selection := []string{"KUBECONFIG=" + kubeconfig, NameVariable + "=" + cluster, "KIND_CLUSTER_NAME=" + cluster}
	return slices.Concat(os.Environ(), env.ProviderEnv(), selection)
}

// ProviderEnv returns the variables that make another kluster process use the same provider.
func (env *Env) ProviderEnv() []string {
	if h := env.HostCluster(); h != nil {
		return h.Env()
	}
	return env.Provider.Abilities().Env
}
