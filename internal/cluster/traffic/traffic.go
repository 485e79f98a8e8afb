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
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiaccess"
	"github.com/kluster-project/kluster/provider"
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
	env    *cluster.Env
	name   string
	client kubernetes.Interface
	// machines holds the running machines, and behind those whose kube-proxy has yet to catch up.
	machines, behind []provider.Node
	// reached holds the LoadBalancer addresses that have accepted a connection.
	reached sets.Set[netip.AddrPort]
	// timeouts counts the connections to each address that got no response.
	timeouts map[netip.AddrPort]int
}

// Await waits up to a minute until each Service, including DNS, forwards to exactly its ready pods: from
// every Ready node, at its LoadBalancer address, and through its host ports.
func Await(ctx context.Context, env *cluster.Env, name string, step status.Step) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	w, err := newWaiter(ctx, env, name)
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
func AwaitOrWarn(ctx context.Context, env *cluster.Env, name string, step status.Step) error {
	err := Await(ctx, env, name, step)
	if err == nil {
		return nil
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		return context.Cause(ctx)
	}
	env.Reporter.Note("warning: requests to Services may fail: %v", err)
	return nil
}

func newWaiter(ctx context.Context, env *cluster.Env, name string) (*waiter, error) {
	client, _, err := apiaccess.Clients(ctx, env, name)
	if err != nil {
		return nil, err
	}
	machines, err := cluster.Existing(ctx, env.Provider, name)
	if err != nil {
		return nil, err
	}
	running := xslices.Filter(machines, cluster.IsRunning)
	return &waiter{
		env: env, name: name, client: client, machines: running, behind: running,
		reached: sets.New[netip.AddrPort](), timeouts: map[netip.AddrPort]int{},
	}, nil
}

// check returns an error that describes what is behind the objects.
type check func(context.Context, *objects) error

// advance runs the checks in order, and returns those that have not passed.
func (w *waiter) advance(ctx context.Context, checks []check) ([]check, error) {
	now, err := read(ctx, w.client)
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
