// Package kubernetes makes kluster's nodes as pods of an existing Kubernetes cluster, the host
// cluster. Each cluster has a namespace there. A node is a StatefulSet of one pod with a claim,
// a Secret with its files, and a ConfigMap as its record; the load balancer is a Service.
// Inside a pod, internal/nodeagent/podagent stands in for a container engine.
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

	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/limit"
	"github.com/kluster-project/kluster/internal/naming"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/internal/wait"
	"github.com/kluster-project/kluster/provider"
)

// The environment of this provider; see docs/host-cluster.md.
const (
	ContextVariable    = "KLUSTER_HOST_CONTEXT"
	kubeconfigVariable = "KLUSTER_HOST_KUBECONFIG"
	registryVariable   = "KLUSTER_HOST_REGISTRY"
	classVariable      = "KLUSTER_HOST_STORAGE_CLASS"
	sizeVariable       = "KLUSTER_HOST_STORAGE_SIZE"
)

const (
	// Name selects this provider.
	Name = "kubernetes"
	// inCluster is the name of the host cluster that this process runs in.
	inCluster = "in-cluster"
	// look is the pause between looks at the host cluster.
	look = 250 * time.Millisecond
)

// Options say which host cluster, and what this machine adds to it.
type Options struct {
	// Context is one of the kubeconfig; "" for that of the environment, else the current one.
	Context string
	// Builder is this machine's engine, which builds and holds images; nil without one.
	Builder provider.Provider
	// Credentials are the user's for registries.
	Credentials func(ctx context.Context, registry string) (provider.Credentials, error)
	// Reporter, if not nil, hears what pods wait for.
	Reporter status.Reporter
	// Published is the repository of released node images; "" for none.
	Published string
	// ClusterLabel is the label whose value decides on the namespace; "" for the cluster's name.
	ClusterLabel string
}

// Provider is a provider.Provider on one host cluster.
type Provider struct {
	opt      Options
	api      kubernetes.Interface
	config   *rest.Config
	version  string
	files    []string // of the kubeconfig
	diskSize resource.Quantity

	// These are looked up once.
	machines func(context.Context) ([]corev1.Node, error)
	registry func(context.Context) (provider.Registry, error)
	images   sync.Map // reference to image
}

var _ provider.Provider = (*Provider)(nil)

// New connects to a host cluster. It returns provider.ErrUnavailable if there is none.
func New(ctx context.Context, opt Options) (*Provider, error) {
	p, err := configure(opt)
	if err != nil {
		return nil, err
	}
	if err := p.connect(ctx); err != nil {
		return nil, failure.With(fmt.Errorf("%w: reaching the host cluster: %w", provider.ErrUnavailable, err),
			failure.Hint("name its context with --host-context; kubectl config get-contexts lists them"))
	}
	return p, nil
}

func configure(opt Options) (*Provider, error) {
	opt.Context, opt.ClusterLabel = cmp.Or(opt.Context, os.Getenv(ContextVariable)), cmp.Or(opt.ClusterLabel, nodespec.LabelCluster)
	if opt.Reporter == nil {
		opt.Reporter = status.Discard
	}
	size, err := limit.Quantity(cmp.Or(os.Getenv(sizeVariable), "20Gi"))
	if err != nil || size.Sign() <= 0 {
		return nil, failure.New(fmt.Sprintf("%s=%s is no size such as 20Gi", sizeVariable, os.Getenv(sizeVariable)), failure.Exit(failure.CodeUsage))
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

// loadConfig settles the context. A create makes the new cluster's the current one, which
// therefore stands for its host.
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
	all, err := rules.Load()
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
		Stopper: p, Meter: p, HostCluster: p, Builder: p.opt.Builder, Credentials: p.opt.Credentials,
		Images:    provider.Unable("no Docker engine answers on this machine, and only that builds and holds images"),
		Pauser:    provider.Unable("nodes that are pods cannot be paused; stop or kill them instead"),
		Volumes:   provider.Unable("a host cluster neither stores nor restores snapshots; --provider docker does"),
		Connector: provider.Unable("nodes that are pods cannot use the registries and caches of this machine; --registry-mirror names one that they reach"),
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
		provider.Variable + "=" + Name, ContextVariable + "=" + p.Name(),
		kubeconfigVariable + "=" + strings.Join(p.files, string(filepath.ListSeparator)),
	}
}

// explain says what was being done, and makes the API's errors those of package provider.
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
		err = failure.With(err, failure.Exit(failure.CodeHost), failure.Hint("kluster doctor --provider %s says what the host cluster lacks", Name))
	case errors.As(err, &dial) && dial.Op == "dial":
		err = fmt.Errorf("%w: %w", provider.ErrUnavailable, err)
	}
	return fmt.Errorf("%s: %w", fmt.Sprintf(doing, args...), err)
}

// ignore is err, or nil if it is of a kind.
func ignore(err error, kind func(error) bool) error {
	if kind(err) {
		return nil
	}
	return err
}

// until asks until the answer is yes or an error, or ctx ends.
func until(ctx context.Context, so func() (bool, error)) error {
	for pace := wait.EveryAsked(look); ; {
		if yes, err := so(); yes || err != nil {
			return err
		}
		if !pace.For(ctx) {
			return context.Cause(ctx)
		}
	}
}

// errorOf drops the object that the API answers with.
func errorOf[T any](_ T, err error) error { return err }
