// Package naming defines a cluster's externally visible names: its container names, kubeconfig
// context and API port. A cluster keeps the names it was created with.
package naming

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Scheme is a naming convention. Each cluster records its scheme.
type Scheme string

// Naming schemes. The Kind scheme uses the same names as kind, so that kind scripts keep working.
const (
	Kluster Scheme = ""
	Kind    Scheme = "kind"
)

// names holds the settings of one Scheme.
type names struct {
	cluster, contextPrefix, balancerSuffix string
	node                                   func(cluster string, role nodespec.Role, number int) string
	// apiPort is the port on which the load balancer serves the Kubernetes API.
	apiPort int
	// publishesOnNode is true if the control plane node, not the load balancer, publishes the API
	// port. It applies only to clusters with one control plane.
	publishesOnNode bool
	// These functions return the container labels and in-node files that third-party tools expect.
	labels func(cluster string, role nodespec.Role) map[string]string
	files  func(kubernetes string, addrs []netip.Addr) []nodespec.File
	// cniFile is the name of the CNI configuration file, or "" for the default.
	cniFile string
}

var schemes = map[Scheme]names{
	Kluster: {
		cluster: "kluster", contextPrefix: "kluster-", balancerSuffix: "-lb",
		node: func(cluster string, role nodespec.Role, number int) string {
			return fmt.Sprintf("%s-%s-%d", cluster, role, number)
		},
		apiPort: nodespec.APIPort,
		labels:  func(string, nodespec.Role) map[string]string { return nil },
		files:   func(string, []netip.Addr) []nodespec.File { return nil },
	},
	Kind: {
		cluster: "kind", contextPrefix: "kind-", balancerSuffix: "-" + kindBalancer,
		node:    kindNode,
		apiPort: nodespec.APIServerPort, publishesOnNode: true,
		labels: kindLabels, files: kindFiles, cniFile: "10-kindnet.conflist",
	},
}

// DefaultCluster returns the default cluster name.
func (s Scheme) DefaultCluster() string { return schemes[s].cluster }

// Context returns the name of a cluster's kubeconfig context.
func (s Scheme) Context(cluster string) string { return schemes[s].contextPrefix + cluster }

// Hosted returns the context name of a cluster that is nested in a host cluster. The name includes
// hostContext, because the nested cluster and the host cluster may have the same name.
func Hosted(cluster, hostContext string) string { return Kluster.Context(cluster) + "@" + hostContext }

// HostOf extracts the host cluster's context name from a name that Hosted returned. It returns ""
// for any other name.
func HostOf(context string) string {
	if !strings.HasPrefix(context, Kluster.Context("")) {
		return ""
	}
	_, host, _ := strings.Cut(context, "@")
	return host
}

// PoolPrefix begins the name of every cluster in a pool.
const PoolPrefix = "pool-"

// IsPooled reports whether a pool may have created the named cluster.
func IsPooled(cluster string) bool { return strings.HasPrefix(cluster, PoolPrefix) }

// Node returns the name of a node and of its container. Numbers start at 1 for each role.
func (s Scheme) Node(cluster string, role nodespec.Role, number int) string {
	return schemes[s].node(cluster, role, number)
}

// LoadBalancer returns the name of a cluster's load balancer.
func (s Scheme) LoadBalancer(cluster string) string { return cluster + schemes[s].balancerSuffix }

// APIPort returns the port on which the load balancer serves the API.
func (s Scheme) APIPort() int { return schemes[s].apiPort }

// PublishesOnNode reports whether the API port is published on the control plane node instead of
// the load balancer.
func (s Scheme) PublishesOnNode(controlPlanes int) bool {
	return schemes[s].publishesOnNode && controlPlanes == 1
}

// Labels returns the labels that third-party tools use to find a cluster's containers.
func (s Scheme) Labels(cluster string, role nodespec.Role) map[string]string {
	return schemes[s].labels(cluster, role)
}

// Files returns the files that third-party tools expect in a node with the given Kubernetes version
// and addresses.
func (s Scheme) Files(kubernetes string, addrs []netip.Addr) []nodespec.File {
	return schemes[s].files(kubernetes, addrs)
}

// ProviderID returns a Node's spec.providerID, or "" if it has none. engine is "docker" or "podman".
func (s Scheme) ProviderID(engine, cluster, node string) string {
	if s != Kind {
		return ""
	}
	return fmt.Sprintf("kind://%s/%s/%s", engine, cluster, node)
}

// CNIFile returns the name of the CNI configuration file in a node, or "" for the default.
func (s Scheme) CNIFile() string { return schemes[s].cniFile }
