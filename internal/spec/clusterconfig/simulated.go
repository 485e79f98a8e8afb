package clusterconfig

import (
	"math/bits"
	"slices"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// maxSimulatedNodes is twice the number of nodes that Kubernetes supports.
const maxSimulatedNodes = 10000

// resolveSimulated validates simulatedNodes and enables the kwok add-on. Networking must already be
// resolved.
func resolveSimulated(w *rawConfig, c *Cluster, p *problems) {
	const field = "simulatedNodes"
	if w.SimulatedNodes == nil || *w.SimulatedNodes == 0 {
		return
	}
	c.SimulatedNodes = *w.SimulatedNodes
	if c.SimulatedNodes < 0 || c.SimulatedNodes > maxSimulatedNodes {
		p.add(field, "", "must be from 0 to %d, not %d", maxSimulatedNodes, c.SimulatedNodes)
	}
	if c.Networking.CNI == nodespec.NoNetwork || c.Networking.KubeProxyMode == "none" {
		p.add(field, "remove cni: none and kubeProxyMode: none", "kwok runs in a pod, which needs a pod network and kube-proxy")
	}
	for _, s := range c.Networking.PodSubnets {
		mask, known := nodeMask(c, s.Addr().Is6())
		// Simulated nodes use half of the pod subnet. The other half must fit MaxNodes real nodes.
		if longest := mask - bits.Len(2*MaxNodes-1); known && s.Bits() > longest {
			p.add("networking.podSubnet", "", "%s is too small: simulated nodes use half of it, so it must be /%d or larger", s, longest)
		}
	}
	if !slices.Contains(c.Addons, nodespec.SimulatedAddon) {
		c.Addons = append(c.Addons, nodespec.SimulatedAddon)
	}
}
