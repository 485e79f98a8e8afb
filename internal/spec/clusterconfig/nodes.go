package clusterconfig

import (
	"slices"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// controlPlaneTaint is kubeadm's default taint for control plane nodes.
var controlPlaneTaint = Taint{Key: "node-role.kubernetes.io/control-plane", Effect: "NoSchedule"}

var nodeRoles = []string{string(nodespec.RoleControlPlane), string(nodespec.RoleWorker)}

// resolveNodes names and resolves every node, control plane nodes first.
func resolveNodes(w *rawConfig, c *Cluster, o Options, p *problems) {
	byRole, counts, total := map[nodespec.Role][]Node{}, map[nodespec.Role]int{}, 0
	for i, spec := range w.Nodes {
		field := item("nodes", i)
		role := nodespec.Role(oneOf("role", spec.Role, nodeRoles, field+".role", p))
		count := bounded(field+".count", spec.Count, 1, MaxNodes, 1, p)
		n := resolveNode(w, spec, field, o, p)
		resolveNodeRuntimes(&n, spec, c, field, o, p)
		if i < len(w.nodePatches) {
			n.Patches = w.nodePatches[i]
		}
		n.Role = role
		n.KubernetesVersion = kubeletVersion(spec, role, c, field+".kubernetesVersion", o, p)
		counts[role] += count
		if total += count; total <= MaxNodes {
			byRole[role] = append(byRole[role], slices.Repeat([]Node{n}, count)...)
		}
	}
	for _, role := range []nodespec.Role{nodespec.RoleControlPlane, nodespec.RoleWorker} {
		for i, n := range byRole[role] {
			n.Name = c.Naming.Node(c.Name, role, i+1)
			c.Nodes = append(c.Nodes, n)
		}
	}
	workers := counts[nodespec.RoleWorker]
	w.checkCounts(counts[nodespec.RoleControlPlane], workers, p)
	schedule(c.Nodes, workers == 0 || w.shorthand)
}

func (w *rawConfig) checkCounts(controlPlanes, workers int, p *problems) {
	if n := controlPlanes + workers; n > MaxNodes {
		p.add("nodes", "", "a cluster can have at most %d nodes, not %d", MaxNodes, n)
	}
	switch {
	case controlPlanes == 0 && len(p.list) == 0:
		p.add("nodes", "add a node with role: control-plane", "at least one control plane node is required")
	case controlPlanes == 2:
		w.note("warning: two control plane nodes tolerate no failure, because etcd needs both for quorum; use three for high availability")
	}
}

// schedule adds the default NoSchedule taint to control plane nodes whose taints are unset. If open
// is true, it leaves them schedulable instead.
func schedule(nodes []Node, open bool) {
	for i := range nodes {
		n := &nodes[i]
		isControlPlane := n.Role == nodespec.RoleControlPlane
		if isControlPlane && n.Taints == nil && !open {
			n.Taints = []Taint{controlPlaneTaint}
		}
		n.KeepExcludeLB = isControlPlane && slices.Contains(n.Taints, controlPlaneTaint)
		if len(n.Taints) == 0 {
			n.Taints = nil
		}
	}
}
