// Package traffic checks that requests reach a cluster's ready pods. A ready pod receives none until its
// EndpointSlice, each node's kube-proxy, MetalLB and the host ports have followed it. After an outage of
// the API, each of them can be half a minute behind without knowing it, so this package checks their results.
//
// It skips a port that NetworkPolicies do not open to the whole node subnet. If another LoadBalancer address
// drops three connections, it assumes that the address is blocked on purpose.
package traffic

import (
	"context"
	"net/netip"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
)

const (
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

// NewCheck returns a function that fails until each Service, including DNS, forwards to exactly its ready
// pods: from every Ready node, at its LoadBalancer address, and through its host ports.
func NewCheck(c *cluster.Cluster) func(context.Context) error {
	running := xslices.Filter(c.Machines, cluster.Node.IsRunning)
	w := &waiter{
		Cluster: c, machines: running, behind: running,
		reached: sets.New[netip.AddrPort](), timeouts: map[netip.AddrPort]int{},
	}
	checks := []check{checkEndpoints, w.checkProxies, w.checkRoutes, checkTaints, w.checkAddresses, w.checkHostPorts}

	return func(ctx context.Context) error {
		now, err := read(ctx, c.Client)
		if err != nil {
			return err
		}
		for ; len(checks) > 0; checks = checks[1:] {
			if err := checks[0](ctx, now); err != nil {
				return err
			}
		}
		return nil
	}
}

// check returns an error that describes what is behind the objects.
type check func(context.Context, *objects) error
