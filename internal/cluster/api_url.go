package cluster

import (
	"cmp"
	"errors"
	"hash/crc32"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

var errNoAPIPort = errors.New("the container that publishes the API server port no longer exists")

// APIPort returns the machine that publishes the API server port on the host, and that port. This is
// usually the load balancer. A cluster with kind's naming scheme and a single control plane
// publishes the port on the control plane instead.
func APIPort(nodes []Node) (Node, provider.Port, error) {
	for _, role := range []nodespec.Role{nodespec.RoleLoadBalancer, nodespec.RoleControlPlane} {
		for _, n := range nodes {
			for _, p := range n.Ports {
				if n.hasRole(role) && (p.NodePort == nodespec.APIPort || p.NodePort == nodespec.APIServerPort) {
					return n, ownForward(n, p), nil
				}
			}
		}
	}
	return Node{}, provider.Port{}, errNoAPIPort
}

// The ports for ownForward are below those that systems give to outgoing connections.
const firstForwardPort, forwardPorts = 20000, 12000

// ownForward gives each PID namespace its own port for the forward to a pool's cluster in a host
// cluster. CI jobs that share a network would otherwise use a forward that ends with another job.
func ownForward(balancer Node, port provider.Port) provider.Port {
	if balancer.Service == "" || !naming.IsPooled(balancer.Labels[nodespec.LabelCluster]) {
		return port
	}
	boot, _ := host.Boot() // without these, a pool cannot work anyway
	namespace, _ := host.PIDNamespace()
	if here := boot + "/" + namespace + "/"; !strings.HasPrefix(balancer.Labels[nodespec.LabelCreator], here) {
		port.HostPort = firstForwardPort + int(crc32.ChecksumIEEE([]byte(here+balancer.ID))%forwardPorts)
	}
	return port
}

// PublishesAPI reports whether n is the machine that publishes the cluster's API port on the host.
func PublishesAPI(n Node, machines []Node) bool {
	at, _, err := APIPort(machines)
	return err == nil && at.Name == n.Name
}

// ServerOf returns the URL at which this process can reach the API server. The URL uses the
// published host port, or the internal address if this process runs on the cluster's network.
func ServerOf(nodes []Node, from provider.Access) (string, error) {
	if from.Machine != "" || from.Inside {
		return InternalServer(nodes)
	}
	_, port, err := APIPort(nodes)
	if err != nil {
		return "", err
	}
	if from.IsTunneled(port.HostAddr) {
		return urlOf(port.HostAddr.String(), port.HostPort), nil
	}
	return urlOf(cmp.Or(from.Host, Reachable(port.HostAddr).String()), port.HostPort), nil
}

// InternalServer returns the API server URL for containers on the cluster's network. It prefers the
// virtual IP, if the cluster has one.
func InternalServer(nodes []Node) (string, error) {
	for _, n := range nodes {
		f, _ := FactsOf([]Node{n}) // try each one: the load balancer's label has no subnets
		if addr := f.VirtualAddr(); addr.IsValid() {
			return urlOf(addr.String(), nodespec.APIServerPort), nil
		}
	}
	n, port, err := APIPort(nodes)
	return urlOf(cmp.Or(n.Service, n.Name), port.NodePort), err
}

func urlOf(host string, port int) string {
	return "https://" + net.JoinHostPort(host, strconv.Itoa(port))
}

// Reachable converts a listen address to an address that clients can dial. A wildcard address
// becomes the loopback address, which the API server's certificate covers.
func Reachable(addr netip.Addr) netip.Addr {
	switch addr {
	case netip.IPv4Unspecified():
		return netip.AddrFrom4([4]byte{127, 0, 0, 1})
	case netip.IPv6Unspecified():
		return netip.IPv6Loopback()
	}
	return addr
}
