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
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/nodeagent/kube"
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

// Run blocks until MetalLB is installed or ctx is done. Cancellation is not an error.
func (s *Service) Run(ctx context.Context) error {
	if len(s.Addrs) == 0 {
		return nil
	}
	err := s.Made(ctx)
	if err == nil {
		err = s.firstService(ctx)
	}
	if err == nil && wait.For(ctx, time.Duration(s.Turn)*turn) {
		s.serve(ctx)
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// firstService blocks until a Service needs the default load balancer.
func (s *Service) firstService(ctx context.Context) error {
	client, err := kube.Client(ctx, s.Kubeconfig, corev1.SchemeGroupVersion, s.Log)
	if err != nil {
		return err
	}
	// API servers before v1.31 reject a field selector on spec.type, so filter on the client.
	list := cache.NewListWatchFromClient(client, "services", corev1.NamespaceAll, fields.Everything())
	_, err = watchtools.UntilWithSync(ctx, list, &corev1.Service{}, nil, func(e watch.Event) (bool, error) {
		return e.Type != watch.Deleted && needsMetalLB(e.Object), nil
	})
	return err
}

// needsMetalLB reports whether o is a LoadBalancer Service without a loadBalancerClass.
func needsMetalLB(o any) bool {
	service, ok := o.(*corev1.Service)
	return ok && service.Spec.Type == corev1.ServiceTypeLoadBalancer && service.Spec.LoadBalancerClass == nil
}

// errForeign stops the retries, since someone else manages MetalLB.
var errForeign = errors.New("MetalLB was not installed by kluster; leaving it unchanged")

// serve retries until MetalLB is installed or ctx is done.
func (s *Service) serve(ctx context.Context) {
	lastWarning := ""
	for {
		err := s.ensure(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		if err.Error() != lastWarning {
			s.Log.Warn("cannot set up MetalLB for LoadBalancer Services", "error", err)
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
