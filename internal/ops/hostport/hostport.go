// Package hostport forwards host ports to the Services of running clusters.
//
// A container engine can publish ports only when it creates a container. Each port added later
// therefore gets its own small container, which runs haproxy like the load balancer. These
// containers are not listed among the cluster's nodes.
package hostport

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
	"github.com/kluster-project/kluster/provider"
)

// Info describes a host port that forwards to Services of type LoadBalancer.
type Info struct {
	Address  string `json:"address"` // listen address on the host
	HostPort int    `json:"hostPort"`
	Port     int    `json:"port"` // Service port
	// Service is the NAMESPACE/NAME of the Service that the port currently forwards to, or "". If the
	// API server is unavailable, it is the Service that the user requested, if any.
	Service string `json:"service,omitempty"`
	// Removable is false for ports published at cluster creation.
	Removable bool `json:"removable"`

	container string
	addrs     []netip.Addr // load balancer addresses, in order of preference
}

// Name returns the host address and port, such as "127.0.0.1:8080".
func (p Info) Name() string { return net.JoinHostPort(p.Address, strconv.Itoa(p.HostPort)) }

// List returns the host ports that forward to a cluster's Services.
func List(ctx context.Context, env *cluster.Env, name string) ([]Info, error) {
	c, err := cluster.Open(ctx, env, name)
	if err != nil {
		return nil, err
	}
	ports, err := configured(ctx, env, name, c.Machines)
	if len(ports) > 0 && slices.ContainsFunc(c.Machines, servesAPI) {
		findServices(ctx, c, ports)
	}
	return ports, err
}

// Added returns the ports of Add, each with the Service that the user named, if any.
func Added(ctx context.Context, env *cluster.Env, name string) ([]Info, error) {
	return configured(ctx, env, name, nil)
}

func servesAPI(n cluster.Node) bool {
	return n.IsControlPlane() && n.State == provider.StateRunning
}

// configured returns a cluster's forwarded host ports without contacting the API server.
func configured(ctx context.Context, env *cluster.Env, name string, machines []cluster.Node) ([]Info, error) {
	added, err := cluster.PortMachines(ctx, env, name)
	if err != nil {
		return nil, err
	}
	var all []Info
	for _, n := range slices.Concat(apiservers.Balancers(machines), added) {
		if n.IsPort() && n.State == provider.StateCreated { // left by a killed Add, perhaps without its files
			continue
		}
		found, err := portsOf(ctx, n)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	slices.SortFunc(all, func(a, b Info) int { return a.HostPort - b.HostPort })
	return all, nil
}

// portsOf returns the ports that one container forwards.
func portsOf(ctx context.Context, n cluster.Node) ([]Info, error) {
	text, err := n.ReadFile(ctx, apiservers.BalancerKind(n).File)
	if err != nil {
		return nil, err
	}
	var found []Info
	for _, s := range loadbalancer.Services(text) {
		for _, p := range n.Ports {
			if p.NodePort == s.Listen {
				found = append(found, Info{
					Address: p.HostAddr.String(), HostPort: p.HostPort, Port: s.Port, Service: n.Labels[serviceLabel],
					Removable: n.IsPort(), container: n.Name, addrs: s.Addrs,
				})
			}
		}
	}
	return found, nil
}
