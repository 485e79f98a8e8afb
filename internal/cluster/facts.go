package cluster

import (
	"encoding/json"
	"fmt"
	"net/netip"

	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/loadbalancer"
	"github.com/kluster-project/kluster/internal/naming"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Facts are what later verbs must know of a cluster. They are a label of every
// node, and so hold no secrets.
type Facts struct {
	Kubernetes string         `json:"kubernetes"`
	Runtime    string         `json:"runtime"` // the node's own
	Subnets    []netip.Prefix `json:"subnets"`
	Ephemeral  bool           `json:"ephemeral,omitempty"`
	Hardened   bool           `json:"hardened,omitempty"`
	Privileged bool           `json:"privileged,omitempty"`
	// CNI is the pod network that the cluster was made with; see nodespec.Node.
	CNI string `json:"cni,omitempty"`
	// Naming is how the cluster's machines and its context are called, and Network what its
	// nodes share with others; "" where they have one of their own, with the cluster's name.
	Naming  naming.Scheme `json:"naming,omitempty"`
	Network string        `json:"network,omitempty"`
	// APIBalancer is what a load balancer runs, a name of internal/loadbalancer; "" for the
	// default.
	APIBalancer string `json:"apiBalancer,omitempty"`
	// Kubeconfig is the absolute path of the file that the create merged its
	// entry into.
	Kubeconfig string `json:"kubeconfig,omitempty"`
	// Unpacked are the images of the snapshot that the cluster was made from.
	Unpacked []Unpacked `json:"unpacked,omitempty"`
}

// Label is the label that holds the facts.
func (f Facts) Label() (string, error) {
	return string(encode.JSON(f)), nil
}

// VirtualAddr is the address of the API that moves between the control planes, the zero value
// where none does.
func (f Facts) VirtualAddr() netip.Addr {
	if !loadbalancer.Get(f.APIBalancer).Virtual || len(f.Subnets) == 0 {
		return netip.Addr{}
	}
	return virtualAddr(f.Subnets[0])
}

// NetworkOf is the name of the network that the nodes of a cluster are on.
func (f Facts) NetworkOf(cluster string) string {
	if f.Network != "" {
		return f.Network
	}
	return cluster
}

// NetworkOf is the name of the network that a cluster's machines are on.
func NetworkOf(machines []provider.Node) string {
	f, _ := FactsOf(machines) // without facts it is one of their own
	return f.NetworkOf(machines[0].Labels[nodespec.LabelCluster])
}

// FactsOf reads the facts off any of a cluster's nodes.
func FactsOf(nodes []provider.Node) (Facts, error) {
	for _, n := range nodes {
		if s, ok := n.Labels[nodespec.LabelSpec]; ok {
			var f Facts
			if err := json.Unmarshal([]byte(s), &f); err != nil {
				return Facts{}, fmt.Errorf("reading label %s of %s: %w", nodespec.LabelSpec, n.Name, err)
			}
			return f, nil
		}
	}
	return Facts{}, fmt.Errorf("no node carries label %s", nodespec.LabelSpec)
}
