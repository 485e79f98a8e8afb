package config

import (
	"math/bits"
	"slices"

	"github.com/kluster-project/kluster/internal/nodespec"
)

// maxSimulatedNodes is twice what Kubernetes supports.
const maxSimulatedNodes = 10000

// resolveSimulated asks for the add-on of simulated nodes; the networking is known by then.
func resolveSimulated(w *wish, c *Cluster, p *problems) {
	const field = "simulatedNodes"
	if w.SimulatedNodes == nil || *w.SimulatedNodes == 0 {
		return
	}
	c.SimulatedNodes = *w.SimulatedNodes
	if c.SimulatedNodes < 0 || c.SimulatedNodes > maxSimulatedNodes {
		p.add(field, "", "must be from 0 to %d, not %d", maxSimulatedNodes, c.SimulatedNodes)
	}
	if c.Networking.CNI == nodespec.NoNetwork || c.Networking.KubeProxyMode == "none" {
		p.add(field, "leave out cni: none and kubeProxyMode: none", "kwok runs in a pod, which needs a pod network and kube-proxy")
	}
	for _, s := range c.Networking.PodSubnets {
		mask, known := nodeMask(c, s.Addr().Is6())
		// The other half must hold all real nodes that the cluster can ever get.
		if longest := mask - bits.Len(2*MaxNodes-1); known && s.Bits() > longest {
			p.add("networking.podSubnet", "", "%s is too small: simulated nodes take half of it, so it must be /%d or larger", s, longest)
		}
	}
	if !slices.Contains(c.Addons, nodespec.SimulatedAddon) {
		c.Addons = append(c.Addons, nodespec.SimulatedAddon)
	}
}
