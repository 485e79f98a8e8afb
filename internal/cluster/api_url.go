package cluster

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"strconv"

	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

var errNoAPIPort = errors.New("the machine that publishes the API is gone")

// apiOf finds the machine of a cluster that publishes the API, and at which port: the load
// balancer, or the only control plane of a cluster with kind's names.
func apiOf(nodes []provider.Node) (provider.Node, provider.Port, error) {
	for _, role := range []nodespec.Role{nodespec.RoleLoadBalancer, nodespec.RoleControlPlane} {
		for _, n := range nodes {
			for _, p := range n.Ports {
				if n.Labels[nodespec.LabelRole] == string(role) && (p.NodePort == nodespec.APIPort || p.NodePort == nodespec.APIServerPort) {
					return n, p, nil
				}
			}
		}
	}
	return provider.Node{}, provider.Port{}, errNoAPIPort
}

// PublishesAPI reports whether the host reaches the API of a cluster at this one of its machines.
func PublishesAPI(n provider.Node, machines []provider.Node) bool {
	at, _, err := apiOf(machines)
	return err == nil && at.Name == n.Name
}

// ServerOf is the API's URL from here: what one of a cluster's nodes publishes, or that
// machine itself for who is on its network.
func ServerOf(nodes []provider.Node, from provider.Access) (string, error) {
	if from.Machine != "" || from.Inside {
		return InternalServer(nodes)
	}
	_, port, err := apiOf(nodes)
	if err != nil {
		return "", err
	}
	host := from.Host
	if host == "" {
		host = reachable(port.HostAddr).String()
	}
	return urlOf(host, port.HostPort), nil
}

// InternalServer is where containers on a cluster's network find the API: the virtual address
// if there is one.
func InternalServer(nodes []provider.Node) (string, error) {
	for _, n := range nodes {
		f, _ := FactsOf([]provider.Node{n}) // the load balancer was made before the network
		if addr := f.VirtualAddr(); addr.IsValid() {
			return urlOf(addr.String(), nodespec.APIServerPort), nil
		}
	}
	n, port, err := apiOf(nodes)
	return urlOf(cmp.Or(n.Service, n.Name), port.NodePort), err
}

func urlOf(host string, port int) string {
	return "https://" + net.JoinHostPort(host, strconv.Itoa(port))
}

// reachable is where to reach what listens at an address: what listens on every
// one is reached by the loopback address, which is in the API's certificate.
func reachable(addr netip.Addr) netip.Addr {
	switch addr {
	case netip.IPv4Unspecified():
		return netip.AddrFrom4([4]byte{127, 0, 0, 1})
	case netip.IPv6Unspecified():
		return netip.IPv6Loopback()
	}
	return addr
}

// JoinNetwork puts the machine that this command runs in on a cluster's network, where
// it finds the API.
func (m *Manager) JoinNetwork(ctx context.Context, network string, from provider.Access) error {
	if from.Machine == "" {
		return nil
	}
	return m.Provider.Abilities().Connector.Connect(ctx, from.Machine, network, nil)
}
