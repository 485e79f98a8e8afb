package cluster

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/addrplan"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Facts are the cluster settings that later commands need. They are stored in a label on every
// node, so they must not contain secrets.
type Facts struct {
	Kubernetes string         `json:"kubernetes"`
	Runtime    string         `json:"runtime"` // this node's container runtime
	Subnets    []netip.Prefix `json:"subnets"`
	Ephemeral  bool           `json:"ephemeral,omitempty"`
	Hardened   bool           `json:"hardened,omitempty"`
	Privileged bool           `json:"privileged,omitempty"`
	// CNI names the pod network that the cluster was created with.
	CNI string `json:"cni,omitempty"`
	// Naming selects kluster-style or kind-style names for containers and the kubeconfig context.
	// Network is set if the cluster shares a network with other clusters. Otherwise, it has its own
	// network, named after the cluster.
	Naming  naming.Scheme `json:"naming,omitempty"`
	Network string        `json:"network,omitempty"`
	// APIBalancer names the load balancer implementation (see internal/spec/loadbalancer). Empty
	// means the default.
	APIBalancer string `json:"apiBalancer,omitempty"`
	// Kubeconfig is the absolute path of the kubeconfig file that was updated when the cluster was
	// created.
	Kubeconfig string `json:"kubeconfig,omitempty"`
	// Unpacked is set if the cluster was restored from a snapshot. It lists the volumes that hold
	// the snapshot's container images.
	Unpacked []Unpacked `json:"unpacked,omitempty"`
}

// Label returns the facts encoded as a label value.
func (f Facts) Label() (string, error) {
	return string(encode.JSON(f)), nil
}

// VirtualAddr returns the API's virtual IP, which floats between the control planes, or the zero
// value if the cluster has none.
func (f Facts) VirtualAddr() netip.Addr {
	if !loadbalancer.Get(f.APIBalancer).Virtual || len(f.Subnets) == 0 {
		return netip.Addr{}
	}
	return addrplan.VirtualAddr(f.Subnets[0])
}

// NetworkOf returns the name of the cluster's node network.
func (f Facts) NetworkOf(cluster string) string {
	return cmp.Or(f.Network, cluster)
}

// NetworkOf returns the name of the network that a cluster's machines are attached to.
func NetworkOf(machines []Node) string {
	f, _ := FactsOf(machines) // on error, assume that the cluster has its own network
	return f.NetworkOf(machines[0].Labels[nodespec.LabelCluster])
}

// FactsOf decodes the Facts from the first node that has the label nodespec.LabelSpec.
func FactsOf(nodes []Node) (Facts, error) {
	for _, n := range nodes {
		if s, ok := n.Labels[nodespec.LabelSpec]; ok {
			var f Facts
			if err := json.Unmarshal([]byte(s), &f); err != nil {
				return Facts{}, fmt.Errorf("reading label %s of %s: %w", nodespec.LabelSpec, n.Name, err)
			}
			return f, nil
		}
	}
	return Facts{}, fmt.Errorf("no node has the label %s", nodespec.LabelSpec)
}

// Unpacked is a volume that holds a snapshot's container images. There is one such volume for each
// combination of node image and container runtime.
type Unpacked struct {
	Image   string          `json:"image"`
	Runtime string          `json:"runtime"`
	Volume  provider.Volume `json:"volume"`
}
