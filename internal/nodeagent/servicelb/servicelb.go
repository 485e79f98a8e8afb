// Package servicelb installs MetalLB when the first LoadBalancer Service appears. The manifests and
// images are preloaded on the node, and the address pool comes from the cluster's network. Until
// then, the only overhead is a watch on Services.
//
// The installer runs on every control plane. The first control plane installs MetalLB. The others
// check one after another, and finish the installation if it is incomplete.
package servicelb

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
	watchtools "k8s.io/client-go/tools/watch"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/nodeagent/kube"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	// turn staggers the control plane nodes so that only one installs MetalLB at a time: node n waits
	// n*turn. It is longer than an installation takes, even on a busy host.
	turn = 10 * time.Second
	// retry is the delay between installation attempts.
	retry = 3 * time.Second
)

// Service installs MetalLB on demand.
type Service struct {
	// Made is called to wait until the control plane is bootstrapped. Before that, the admin
	// credentials in Kubeconfig have no permissions.
	Made       func(context.Context) error
	Kubeconfig string
	// Addrs is the address pool for LoadBalancer Services.
	Addrs []nodespec.AddrRange
	// Yields is true if MetalLB stops once a cloud provider claims a Service.
	Yields bool
	// Turn is the node's zero-based index among the control planes.
	Turn int
	// Cluster is where MetalLB is installed.
	Cluster Cluster
	Log     *slog.Logger
}

// Cluster inspects and installs MetalLB in a cluster.
type Cluster interface {
	// State returns the state of the MetalLB installation.
	State(ctx context.Context) (State, error)
	// Apply installs MetalLB or completes a partial installation.
	Apply(ctx context.Context, addrs []nodespec.AddrRange) error
	// Stop removes MetalLB's pods and leaves its Services to another implementation.
	Stop(ctx context.Context) error
}

// State is the state of a cluster's MetalLB installation.
type State int

const (
	// Incomplete means that MetalLB is absent or partially installed.
	Incomplete State = iota
	// Complete means that kluster has fully installed MetalLB.
	Complete
	// Foreign means that someone else installed MetalLB.
	Foreign
)

// Run blocks until it has nothing left to do, or ctx is done. Cancellation is not an error.
func (s *Service) Run(ctx context.Context) error {
	if len(s.Addrs) == 0 {
		return nil
	}
	err := s.run(ctx)
	if ctx.Err() != nil {
		return nil
	}
	return err
}

func (s *Service) run(ctx context.Context) error {
	if err := s.Made(ctx); err != nil {
		return err
	}
	if s.Yields {
		return s.installUntilClaimed(ctx)
	}
	return s.install(ctx, 0)
}

// install installs MetalLB after the first Service that needs it, and the given delay.
func (s *Service) install(ctx context.Context, delay time.Duration) error {
	if err := s.awaitService(ctx, needsMetalLB); err != nil {
		return err
	}
	if wait.For(ctx, delay+time.Duration(s.Turn)*turn) {
		s.persist(ctx, "cannot set up MetalLB for LoadBalancer Services", s.ensure)
	}
	return nil
}

// awaitService blocks until a Service matches.
func (s *Service) awaitService(ctx context.Context, matches func(*corev1.Service) bool) error {
	client, err := kube.Client(ctx, s.Kubeconfig, corev1.SchemeGroupVersion, s.Log)
	if err != nil {
		return err
	}
	// API servers before v1.31 reject a field selector on spec.type, so filter on the client.
	list := cache.NewListWatchFromClient(client, "services", corev1.NamespaceAll, fields.Everything())
	_, err = watchtools.UntilWithSync(ctx, list, &corev1.Service{}, nil, func(e watch.Event) (bool, error) {
		service, ok := e.Object.(*corev1.Service)
		return ok && e.Type != watch.Deleted && matches(service), nil
	})
	return err
}

// needsMetalLB reports whether a Service has the type LoadBalancer and no loadBalancerClass.
func needsMetalLB(service *corev1.Service) bool {
	return service.Spec.Type == corev1.ServiceTypeLoadBalancer && service.Spec.LoadBalancerClass == nil
}

// errForeign stops the retries, since someone else manages MetalLB.
var errForeign = errors.New("MetalLB was not installed by kluster; leaving it unchanged")

// persist retries an action until it succeeds or ctx is done. It logs each new error.
func (s *Service) persist(ctx context.Context, warning string, action func(context.Context) error) {
	lastWarning := ""
	for {
		err := action(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		if err.Error() != lastWarning {
			s.Log.Warn(warning, "error", err)
			lastWarning = err.Error()
		}
		if errors.Is(err, errForeign) || !wait.For(ctx, retry) {
			return
		}
	}
}

func (s *Service) ensure(ctx context.Context) error {
	state, err := s.Cluster.State(ctx)
	if err != nil {
		return err
	}
	switch state {
	case Complete:
		return nil
	case Foreign:
		return errForeign
	}
	s.Log.Info("found the first LoadBalancer Service; installing MetalLB", "addresses", fmt.Sprint(s.Addrs))
	began := time.Now()
	if err := s.Cluster.Apply(ctx, s.Addrs); err != nil {
		return err
	}
	s.Log.Info("MetalLB is installed", "took", time.Since(began).Round(time.Millisecond))
	return nil
}
