// Package hostcheck checks that the host has the ports and kernel features that nodes need.
package hostcheck

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// BalancerPorts checks that the host ports requested for LoadBalancer Services are free.
func BalancerPorts(ctx context.Context, wanted []clusterconfig.PortMapping) error {
	for _, m := range wanted {
		addr, err := netip.ParseAddr(m.ListenAddress)
		if err != nil {
			return fmt.Errorf("invalid listen address for load balancer port %d: %w", m.ContainerPort, err)
		}
		if err := Port(ctx, "load balancer port", addr, m.HostPort); err != nil {
			return err
		}
	}
	return nil
}

// LowPorts returns an error if a rootless engine is not allowed to publish one of the host ports.
func LowPorts(ctx context.Context, p provider.Provider, wanted []clusterconfig.PortMapping) error {
	host, err := p.Host(ctx)
	for _, m := range wanted {
		if m.HostPort != 0 && m.HostPort < host.LowestPort {
			return cluster.PreconditionError(fmt.Errorf("cannot publish host port %d: rootless %s cannot use ports below %d", m.HostPort, host.Engine, host.LowestPort),
				"choose a higher port, or run: sudo sysctl net.ipv4.ip_unprivileged_port_start=%d", m.HostPort)
		}
	}
	return err
}

// Port checks that a host port is free. Port 0 always passes.
func Port(ctx context.Context, what string, addr netip.Addr, port int) error {
	if port == 0 {
		return nil
	}
	at := netip.AddrPortFrom(addr, uint16(port)).String()
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", at)
	if err != nil {
		return cluster.PortError(what+" "+at, err)
	}
	return l.Close()
}

// PortTries is the number of attempts to choose host ports for a node. Another process may take a
// chosen port before the node starts.
const PortTries = 5

// OnFreePorts calls start(). If a host port that kluster chose is already taken, OnFreePorts calls
// undo() and retries, for at most PortTries attempts. Ports that the user chose are not retried.
func OnFreePorts(ctx context.Context, chosen bool, undo, start func(context.Context) error) error {
	for try := 1; ; try++ {
		err := start(ctx)
		if !chosen || try == PortTries || !errors.Is(err, provider.ErrPortTaken) {
			return err
		}
		if err := undo(ctx); err != nil {
			return err
		}
	}
}

// maxFirstAddrs is the maximum number of LoadBalancer IPs that a host port can forward to. It is
// small because each IP is probed once per second.
const maxFirstAddrs = 8

// FirstAddrs returns up to maxFirstAddrs addresses from the start of the first range. Services are
// assigned these addresses first.
func FirstAddrs(ranges []nodespec.AddrRange) []netip.Addr {
	var addrs []netip.Addr
	for _, r := range ranges[:min(1, len(ranges))] {
		for a := r.First; !r.Last.Less(a) && len(addrs) < maxFirstAddrs; a = a.Next() {
			addrs = append(addrs, a)
		}
	}
	return addrs
}

// HostPorts returns the ports that a node publishes on the host, choosing a free host port for each
// mapping that has none.
func HostPorts(ctx context.Context, p provider.Provider, mappings []clusterconfig.PortMapping) ([]provider.Port, error) {
	var out []provider.Port
	for _, wanted := range mappings {
		addr, err := netip.ParseAddr(wanted.ListenAddress)
		if err != nil {
			return nil, fmt.Errorf("invalid listen address for port %d: %w", wanted.ContainerPort, err)
		}
		port := wanted.HostPort
		if port == 0 {
			if port, err = FreePort(ctx, p, addr); err != nil {
				return nil, err
			}
		}
		out = append(out, provider.Port{
			NodePort: wanted.ContainerPort, HostPort: port, HostAddr: addr, Protocol: strings.ToLower(wanted.Protocol),
		})
	}
	return out, nil
}

// FreePort returns a host port that is free and not assigned to any cluster. It avoids the ports of
// stopped clusters, because those clusters need their ports again when they restart.
func FreePort(ctx context.Context, p provider.Provider, addr netip.Addr) (int, error) {
	nodes, err := p.Nodes(ctx, provider.Selector{nodespec.LabelCluster: ""})
	if err != nil {
		return 0, err
	}
	kept := map[int]bool{}
	for _, n := range nodes {
		for _, p := range n.Ports {
			kept[p.HostPort] = true
		}
	}
	for {
		port, err := ListenablePort(ctx, addr)
		if err != nil || !kept[port] {
			return port, err
		}
	}
}

// ListenablePort returns a TCP port that is currently free on addr.
func ListenablePort(ctx context.Context, addr netip.Addr) (int, error) {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", netip.AddrPortFrom(addr, 0).String())
	if err != nil {
		return 0, fmt.Errorf("finding a free port on %s: %w", addr, err)
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port, nil
}

// Exposed returns a warning for each port that listens on a non-loopback address. Such ports are a
// risk because a cluster administrator can use a node to gain root access to the host.
func Exposed(net clusterconfig.Networking) []string {
	var notes []string
	warn := func(addr netip.Addr, what, risk string) {
		if addr.IsValid() && !addr.Unmap().IsLoopback() {
			notes = append(notes, fmt.Sprintf("WARNING: %s listens on %s, not on 127.0.0.1: %s", what, addr, risk))
		}
	}
	warn(net.APIServerAddress, "the API", "anyone who can reach that address and has the cluster's kubeconfig effectively has root access to the host")
	for _, m := range net.LoadBalancerPorts {
		addr, _ := netip.ParseAddr(m.ListenAddress) // validated with the configuration
		warn(addr, fmt.Sprintf("port %d of the load balancer", m.HostPort), "anyone who can reach that address can reach the Services behind it")
	}
	return notes
}
