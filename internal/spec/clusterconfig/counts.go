package clusterconfig

import (
	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// MaxNodes is the maximum number of nodes in a cluster.
const MaxNodes = 32

// nodesFromFlags builds the node list from --nodes, or from --control-planes and --workers. These
// flags conflict with a node list in the file.
func (w *rawConfig) nodesFromFlags(f Flags, p *problems) {
	given := givenCounts(f)
	switch {
	case len(given) == 0:
		if len(w.Nodes) == 0 {
			w.setCounts(1, 0)
		}
	case len(w.Nodes) > 0:
		p.add(given[0], "remove either the flag or the nodes field", "cannot be used when the configuration file lists nodes")
	case f.Nodes != nil && len(given) > 1:
		p.add("--nodes", "remove one of the flags", "cannot be combined with %s", given[1])
	case f.Nodes != nil:
		// With --nodes, three nodes (one in smaller clusters) are schedulable control planes.
		w.shorthand = true
		n, controlPlanes := bounded("--nodes", f.Nodes, 1, MaxNodes, 1, p), 1
		if n >= 3 {
			controlPlanes = 3
		}
		w.setCounts(controlPlanes, n-controlPlanes)
	default:
		controlPlanes := bounded("--control-planes", f.ControlPlanes, 1, MaxNodes, 1, p)
		w.setCounts(controlPlanes, bounded("--workers", f.Workers, 0, MaxNodes-1, 0, p))
		p.given("nodes", "--control-planes")
	}
}

func givenCounts(f Flags) []string {
	var given []string
	for _, c := range []struct {
		flag  string
		value *int
	}{{"--nodes", f.Nodes}, {"--control-planes", f.ControlPlanes}, {"--workers", f.Workers}} {
		if c.value != nil {
			given = append(given, c.flag)
		}
	}
	return given
}

// bounded returns *given, or fallback if it is nil. An out-of-range count is reported as a problem
// and also replaced by fallback, to avoid a huge allocation.
func bounded(field string, given *int, minimum, maximum, fallback int, p *problems) int {
	switch {
	case given == nil:
		return fallback
	case *given < minimum || *given > maximum:
		p.add(field, "", "must be from %d to %d, not %d", minimum, maximum, *given)
		return fallback
	}
	return *given
}

func (w *rawConfig) setCounts(controlPlanes, workers int) {
	w.Nodes = []v1alpha1.Node{{Role: string(nodespec.RoleControlPlane), Count: &controlPlanes}}
	if workers > 0 {
		w.Nodes = append(w.Nodes, v1alpha1.Node{Role: string(nodespec.RoleWorker), Count: &workers})
	}
}
