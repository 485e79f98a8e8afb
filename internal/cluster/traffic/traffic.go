// Package traffic waits until requests reach a cluster's ready pods. A ready pod receives none until its
// EndpointSlice, each node's kube-proxy, MetalLB and the host ports have followed it. After an outage of
// the API, each of them can be half a minute behind without knowing it, so this package checks their results.
//
// It skips a port that NetworkPolicies do not open to the whole node subnet. If another LoadBalancer address
// drops three connections, it assumes that the address is blocked on purpose.
package traffic

import (
	"context"
	"errors"
	"net/netip"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
)

const (
	// patience covers client-go's longest back-off between two attempts to watch.
	patience     = time.Minute
	pollInterval = 100 * time.Millisecond
	// requestTimeout limits one look at the API.
	requestTimeout = 15 * time.Second
)

// waiter holds the progress of one wait. What has caught up is not checked again, because a cluster whose
// pods keep changing is never up to date everywhere at once.
type waiter struct {
	*cluster.Cluster
	// machines holds the running machines, and behind those whose kube-proxy has yet to catch up.
	machines, behind []cluster.Node
	// reached holds the LoadBalancer addresses that have accepted a connection.
	reached sets.Set[netip.AddrPort]
	// timeouts counts the connections to each address that got no response.
	timeouts map[netip.AddrPort]int
}

// Await waits up to a minute until each Service, including DNS, forwards to exactly its ready pods: from
// every Ready node, at its LoadBalancer address, and through its host ports.
func Await(ctx context.Context, c *cluster.Cluster, step status.Step) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	w, err := newWaiter(ctx, c)
	if err != nil {
		return err
	}
	checks := []check{checkEndpoints, w.checkProxies, w.checkRoutes, checkTaints, w.checkAddresses, w.checkHostPorts}
	return wait.Until(ctx, wait.Every(pollInterval), func(ctx context.Context) error {
		checks, err = w.advance(ctx, checks)
		if err != nil {
			step.Detail(err.Error())
		}
		return err
	})
}

// AwaitOrWarn is like Await, for a command that has done its work. It fails only if it is interrupted.
func AwaitOrWarn(ctx context.Context, c *cluster.Cluster, step status.Step) error {
	err := Await(ctx, c, step)
	if err == nil {
		return nil
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return context.Cause(ctx)
	}
	c.Reporter.Note("warning: requests to Services may fail: %v", err)
	return nil
}

func newWaiter(ctx context.Context, c *cluster.Cluster) (*waiter, error) {
	running := xslices.Filter(c.Machines, cluster.Node.IsRunning)
	return &waiter{
		Cluster: c, machines: running, behind: running,
		reached: sets.New[netip.AddrPort](), timeouts: map[netip.AddrPort]int{},
	}, c.Connect(ctx)
}

// check returns an error that describes what is behind the objects.
type check func(context.Context, *objects) error

// advance runs the checks in order, and returns those that have not passed.
func (w *waiter) advance(ctx context.Context, checks []check) ([]check, error) {
	now, err := read(ctx, w.Client)
	if err != nil {
		return checks, err
	}
	for i, run := range checks {
		if err := run(ctx, now); err != nil {
			return checks[i:], err
		}
	}
	return nil, nil
}
