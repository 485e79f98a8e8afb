// Package naming has the names by which others know a cluster: its machines, its
// kubeconfig context, its port. A cluster keeps those that it was made with.
package naming

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/kluster-project/kluster/internal/nodespec"
)

// Scheme says which names a cluster has. Clusters record it.
type Scheme string

// The schemes. Kind's names are those of kind, so that scripts written for it find
// everything.
const (
	Kluster Scheme = ""
	Kind    Scheme = "kind"
)

// names are what a scheme settles.
type names struct {
	cluster, contextPrefix, balancerSuffix string
	node                                   func(cluster string, role nodespec.Role, number int) string
	// apiPort is the load balancer's for the API.
	apiPort int
	// publishesOnNode: the only control plane publishes the API itself.
	publishesOnNode bool
	// labels are those of a machine by which tools of others find it, and files what they look
	// for in a node.
	labels func(cluster string, role nodespec.Role) map[string]string
	files  func(kubernetes string, addrs []netip.Addr) []nodespec.File
	// cniFile is the name of the pod network's configuration file; "" for the usual one.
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

// DefaultCluster is the name of a cluster that was given none.
func (s Scheme) DefaultCluster() string { return schemes[s].cluster }

// Context is the kubeconfig context of a cluster.
func (s Scheme) Context(cluster string) string { return schemes[s].contextPrefix + cluster }

// Hosted is the context of a cluster in a host cluster, which may have the same name.
func Hosted(cluster, hostContext string) string { return Kluster.Context(cluster) + "@" + hostContext }

// HostOf is the host's context in one of Hosted, "" of any other.
func HostOf(context string) string {
	if !strings.HasPrefix(context, Kluster.Context("")) {
		return ""
	}
	_, host, _ := strings.Cut(context, "@")
	return host
}

// Node is the name of a cluster's node, and of its machine; number counts from 1 in each
// role.
func (s Scheme) Node(cluster string, role nodespec.Role, number int) string {
	return schemes[s].node(cluster, role, number)
}

// LoadBalancer is the name of a cluster's load balancer.
func (s Scheme) LoadBalancer(cluster string) string { return cluster + schemes[s].balancerSuffix }

// APIPort is where the load balancer answers for the API.
func (s Scheme) APIPort() int { return schemes[s].apiPort }

// PublishesOnNode reports whether the host reaches the API at the control plane itself, and not at
// the load balancer.
func (s Scheme) PublishesOnNode(controlPlanes int) bool {
	return schemes[s].publishesOnNode && controlPlanes == 1
}

// Labels are those of a machine by which tools of others find it.
func (s Scheme) Labels(cluster string, role nodespec.Role) map[string]string {
	return schemes[s].labels(cluster, role)
}

// Files are those of a node with that version of Kubernetes in which tools of others look.
func (s Scheme) Files(kubernetes string, addrs []netip.Addr) []nodespec.File {
	return schemes[s].files(kubernetes, addrs)
}

// CNIFile is the name of the pod network's configuration file in a node; "" for the usual one.
func (s Scheme) CNIFile() string { return schemes[s].cniFile }
