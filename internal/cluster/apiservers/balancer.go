package apiservers

import (
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// BalancerKind returns the load balancer implementation that runs on n, which must be the cluster's
// load balancer or a container that forwards a host port.
func BalancerKind(n cluster.Node) loadbalancer.Kind { return loadbalancer.Get(balancerName(n)) }

func balancerName(n cluster.Node) string {
	f, _ := cluster.FactsOf([]cluster.Node{n}) // on error (a port forwarder), use the default
	return f.APIBalancer
}

// BalancerSpec returns the spec of a load balancer machine. It reads the machine's name from the
// labels.
func BalancerSpec(labels map[string]string, network, image string, ports []provider.Port) provider.NodeSpec {
	return provider.NodeSpec{
		Name: labels[nodespec.LabelNode], Image: image, Labels: labels,
		Network: network, Restart: true, Ports: ports,
		Confined: true, User: nobody, Tmpfs: []string{"/tmp"}, // the only directory it writes to
	}
}

// nobody is the UID and GID that the load balancer runs as. The load balancer needs no privileges,
// because it only reads its configuration and listens on unprivileged ports.
const nobody = "65534:65534"

// BalancerFiles returns the files that make a machine run a load balancer instead of systemd.
func BalancerFiles(n cluster.Node, cfg loadbalancer.Config) ([]nodespec.File, error) {
	kind := BalancerKind(n)
	text, err := kind.Render(cfg)
	if err != nil {
		return nil, err
	}
	node := encode.JSON(nodespec.Node{
		Protocol: nodespec.Protocol, Cluster: n.Labels[nodespec.LabelCluster], Name: n.Name, Role: nodespec.RoleLoadBalancer,
		APIBalancer: balancerName(n),
	})
	return []nodespec.File{
		{Path: nodespec.NodeFile, Mode: 0o644, Data: node},
		{Path: kind.File, Mode: 0o644, Data: text},
	}, nil
}
