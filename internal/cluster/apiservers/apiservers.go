// Package apiservers tells a cluster's load balancer and nodes which API servers to use.
package apiservers

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Member is a node together with its configuration.
type Member struct {
	cluster.Node
	NodeConf nodespec.Node
}

// Members returns a cluster's nodes with their configurations, omitting the load balancer. Each
// node's addresses are in the order of the cluster's IP families.
func Members(ctx context.Context, machines []cluster.Node) ([]Member, error) {
	nodes := slices.DeleteFunc(slices.Clone(machines), cluster.Node.IsLoadBalancer)
	return xslices.Collect(ctx, nodes, func(ctx context.Context, n cluster.Node) (Member, error) {
		nodeConf, err := n.Config(ctx)
		if err != nil {
			return Member{}, err
		}
		n.Addrs = nodeConf.Addrs
		return Member{n, nodeConf}, nil
	})
}

// MachinesIn returns the cluster.Node of each member.
func MachinesIn(members []Member) []cluster.Node {
	return xslices.Map(members, func(n Member) cluster.Node { return n.Node })
}

// Backends returns the API server endpoints of the control planes among members.
func Backends(members []Member) []loadbalancer.Backend {
	return xslices.Map(xslices.Filter(MachinesIn(members), cluster.Node.IsControlPlane), func(n cluster.Node) loadbalancer.Backend {
		return loadbalancer.Backend{Name: n.Name, Addr: netip.AddrPortFrom(n.Addrs[0], nodespec.APIServerPort)}
	})
}

// AddrsOf returns the addresses of API servers in the format of the node configuration.
func AddrsOf(servers []loadbalancer.Backend) []string {
	return xslices.Map(servers, func(s loadbalancer.Backend) string { return s.Addr.String() })
}

// Set tells the load balancer and each node's local proxy which API servers to use. The
// list persists across restarts. A removed server keeps its open connections but gets no new ones.
func Set(ctx context.Context, members []Member, balancer []cluster.Node, servers []loadbalancer.Backend) error {
	addrs := AddrsOf(servers)
	var group sync.WaitGroup // not an errgroup: one failure must not cancel the other updates
	errs := make([]error, len(members)+len(balancer))
	for i, n := range members {
		if !slices.Equal(n.NodeConf.APIServers, addrs) {
			group.Go(func() { errs[i] = setNodeServers(ctx, n, addrs) })
		}
	}
	for i, lb := range balancer {
		group.Go(func() { errs[len(members)+i] = setBalancerServers(ctx, lb, servers) })
	}
	group.Wait()
	return errors.Join(errs...)
}

// Unpaused returns an error if any machine is paused. The proxy on a paused machine cannot receive
// a new API server list, so it would keep using the old list after resuming.
func Unpaused(clusterName string, machines []cluster.Node) error {
	paused := xslices.Filter(machines, func(n cluster.Node) bool { return n.State == provider.StatePaused })
	if len(paused) == 0 {
		return nil
	}
	return cluster.PreconditionError(fmt.Errorf("cannot update the API server list on paused nodes: %s", strings.Join(cluster.NodeNames(paused), ", ")),
		"resume them first: kluster resume %s", clusterName)
}

// setNodeServers updates one node's API server list. A stopped node reads the list when it starts.
// The node must not be paused (see Unpaused).
func setNodeServers(ctx context.Context, n Member, servers []string) error {
	if n.State == provider.StateRunning {
		return updateServers(ctx, n.Node, "api-servers", servers)
	}
	nodeConf := n.NodeConf
	nodeConf.APIServers = servers
	return n.PutFiles(ctx, nodespec.File{Path: nodespec.NodeFile, Mode: 0o644, Data: encode.Indented(nodeConf)})
}

// setBalancerServers writes the API server list to the load balancer's configuration and applies
// it.
func setBalancerServers(ctx context.Context, lb cluster.Node, servers []loadbalancer.Backend) error {
	kind := BalancerKind(lb)
	config, err := lb.ReadFile(ctx, kind.File)
	if err != nil {
		return err
	}
	if config, err = kind.SetBackends(config, servers); err != nil {
		return err
	}
	if err := lb.PutFiles(ctx, nodespec.File{Path: kind.File, Mode: 0o644, Data: config}); err != nil {
		return err
	}
	return SettleBalancer(ctx, lb)
}

// SettleBalancer makes a running load balancer apply its configuration file. With the argument
// "cut", it also closes connections to servers that are no longer listed.
func SettleBalancer(ctx context.Context, lb cluster.Node, how ...string) error {
	if lb.State != provider.StateRunning {
		return nil
	}
	return updateServers(ctx, lb, "balancer", how)
}

// updateServers runs a kluster-node command that applies a new API server list.
func updateServers(ctx context.Context, n cluster.Node, command string, args []string) error {
	if err := n.Run(ctx, append([]string{nodespec.NodeBinary, command}, args...)...); err != nil {
		return fmt.Errorf("updating the API server list on %s: %w", n.Name, err)
	}
	return nil
}

// Balancers returns the load balancer machines that kluster configures. It omits any load balancer
// that is implemented as a Service in a host cluster.
func Balancers(machines []cluster.Node) []cluster.Node {
	return xslices.Filter(machines, func(n cluster.Node) bool { return n.IsLoadBalancer() && n.Service == "" })
}

// ErrNoAPI is returned when a cluster has no running control plane.
var ErrNoAPI = errors.New("the cluster has no running control plane")
