package kubernetes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/client-go/kubernetes"
	_ "k8s.io/client-go/plugin/pkg/client/auth/oidc" // for kubeconfigs with auth-provider: oidc
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/limit"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Environment variables that configure this provider; see docs/host-cluster.md.
const (
	contextVariable    = "KLUSTER_HOST_CONTEXT"
	kubeconfigVariable = "KLUSTER_HOST_KUBECONFIG"
	registryVariable   = "KLUSTER_HOST_REGISTRY"
	classVariable      = "KLUSTER_HOST_STORAGE_CLASS"
	sizeVariable       = "KLUSTER_HOST_STORAGE_SIZE"
)

const (
	// Name is the value of --provider that selects this provider.
	Name = "kubernetes"
	// inCluster is the context name used when this process runs inside the host cluster.
	inCluster = "in-cluster"
	// pollInterval is the shortest interval for polling the host cluster.
	pollInterval = 250 * time.Millisecond
)

// Options selects the host cluster and configures the provider.
type Options struct {
	// Context is the kubeconfig context of the host cluster. It defaults to $KLUSTER_HOST_CONTEXT
	// and then to the current context.
	Context string
	// Builder is the local container engine, which builds and stores images. It may be nil.
	Builder provider.Provider
	// Credentials returns the user's credentials for a registry.
	Credentials func(ctx context.Context, registry string) (provider.Credentials, error)
	// Reporter, if not nil, receives the reason why a pod is slow to start.
	Reporter status.Reporter
	// Published is the registry repository of prebuilt node images. It may be empty.
	Published string
	// ClusterLabel is a label key. Nodes and networks with the same value for it share a namespace.
	// The key defaults to the cluster name label.
	ClusterLabel string
}

// Provider is a provider.Provider backed by one host cluster.
type Provider struct {
	opt      Options
	api      kubernetes.Interface
	config   *rest.Config
	version  string
	files    []string // kubeconfig paths
	diskSize resource.Quantity

	// These lookups are cached.
	machines func(context.Context) ([]corev1.Node, error)
	registry func(context.Context) (provider.Registry, error)
	images   sync.Map // cache of resolved images, by reference
}

var _ provider.Provider = (*Provider)(nil)

// New connects to a host cluster. It returns provider.ErrUnavailable if the connection fails.
func New(ctx context.Context, opt Options) (*Provider, error) {
	p, err := configure(opt)
	if err != nil {
		return nil, err
	}
	if err := p.connect(ctx); err != nil {
		return nil, failure.With(fmt.Errorf("%w: connecting to the host cluster: %w", provider.ErrUnavailable, err),
			failure.Hint("pass --host-context with a context listed by kubectl config get-contexts"))
	}
	return p, nil
}

func configure(opt Options) (*Provider, error) {
	opt.Context, opt.ClusterLabel = cmp.Or(opt.Context, os.Getenv(contextVariable)), cmp.Or(opt.ClusterLabel, nodespec.LabelCluster)
	opt.Reporter = cmp.Or(opt.Reporter, status.Reporter(status.Discard))
	size, err := limit.Quantity(cmp.Or(os.Getenv(sizeVariable), "20Gi"))
	if err != nil || size.Sign() <= 0 {
		return nil, failure.New(fmt.Sprintf("invalid %s=%s: must be a positive size such as 20Gi", sizeVariable, os.Getenv(sizeVariable)), failure.Exit(failure.CodeUsage))
	}
	p := &Provider{opt: opt, diskSize: size}
	p.machines, p.registry = provider.Once(p.listMachines), provider.Once(p.findRegistry)
	return p, nil
}

func (p *Provider) connect(ctx context.Context) (err error) {
	if p.config, err = p.loadConfig(); err != nil {
		return err
	}
	p.config.QPS, p.config.Burst, p.config.WarningHandler = 100, 200, rest.NoWarnings{}
	if p.api, err = kubernetes.NewForConfig(p.config); err != nil {
		return err
	}
	text, err := p.api.Discovery().RESTClient().Get().AbsPath("/version").DoRaw(ctx)
	if err != nil {
		return fmt.Errorf("context %s: %w", p.Name(), err)
	}
	var version struct{ GitVersion string }
	err = json.Unmarshal(text, &version)
	p.version = version.GitVersion
	return err
}

// loadConfig loads the client config of the host cluster. "kluster create" switches the current
// context to the new nested cluster, so such a context is mapped back to its host cluster.
func (p *Provider) loadConfig() (*rest.Config, error) {
	rules := clientcmd.NewDefaultClientConfigLoadingRules()
	if list := os.Getenv(kubeconfigVariable); list != "" {
		rules.Precedence = filepath.SplitList(list)
	}
	for _, file := range rules.Precedence {
		if abs, err := filepath.Abs(file); err == nil && file != "" {
			p.files = append(p.files, abs)
		}
	}
	all, err := kubeconfig.Load(rules.Precedence)
	if err != nil {
		return nil, err
	}
	p.opt.Context = cmp.Or(p.opt.Context, naming.HostOf(all.CurrentContext), all.CurrentContext, inCluster)
	if p.opt.Context != inCluster {
		return clientcmd.NewNonInteractiveClientConfig(*all, p.opt.Context, &clientcmd.ConfigOverrides{}, rules).ClientConfig()
	}
	config, err := rest.InClusterConfig()
	if errors.Is(err, rest.ErrNotInCluster) {
		return nil, errors.New("the kubeconfig has no current context")
	}
	return config, err
}

// Abilities implements provider.Provider.
func (p *Provider) Abilities() provider.Abilities {
	can := provider.Abilities{
		Stopper: p, Meter: p, HostCluster: p, Records: sharedRecords{p}, Builder: p.opt.Builder, Credentials: p.opt.Credentials,
		Images:    provider.Unable("building and storing images requires Docker, which is not available on this host"),
		Pauser:    provider.Unable("nodes that run as pods cannot be paused; stop or kill them instead"),
		Volumes:   provider.Unable("a host cluster cannot store snapshots; use a file or a registry, such as ./base.kluster"),
		Connector: provider.Unable("nodes that run as pods cannot use local registries or caches; pass --registry-mirror with a registry that they can reach"),
	}
	if can.Builder != nil {
		can.Images = can.Builder.Abilities().Images
	}
	return can
}

// Access implements provider.Provider.
func (p *Provider) Access(ctx context.Context) (provider.Access, error) {
	return provider.Access{Inside: p.opt.Context == inCluster}, ctx.Err()
}

// Name implements provider.HostCluster.
func (p *Provider) Name() string { return p.opt.Context }

// Env implements provider.HostCluster.
func (p *Provider) Env() []string {
	return []string{
		provider.Variable + "=" + Name, contextVariable + "=" + p.Name(),
		kubeconfigVariable + "=" + strings.Join(p.files, string(filepath.ListSeparator)),
	}
}

// explain prefixes err with a formatted message and maps Kubernetes API errors to provider errors.
func explain(err error, doing string, args ...any) error {
	var dial *net.OpError
	switch {
	case err == nil:
		return nil
	case apierrors.IsNotFound(err):
		err = fmt.Errorf("%w: %w", provider.ErrNotFound, err)
	case apierrors.IsAlreadyExists(err):
		err = fmt.Errorf("%w: %w", provider.ErrNameTaken, err)
	case apierrors.IsForbidden(err), apierrors.IsUnauthorized(err), apierrors.IsInvalid(err):
		err = failure.With(err, failure.Exit(failure.CodeHost), failure.Hint("check the host cluster with: kluster doctor --provider %s", Name))
	case errors.As(err, &dial) && dial.Op == "dial":
		err = fmt.Errorf("%w: %w", provider.ErrUnavailable, err)
	}
	return fmt.Errorf("%s: %w", fmt.Sprintf(doing, args...), err)
}

func errorOf[T any](_ T, err error) error { return err }
