package preflight

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/nodespec"
)

func isSimulated(n corev1.Node) bool {
	return n.Labels[nodespec.SimulatedLabel] == nodespec.SimulatedValue
}

// allReal tells of simulated nodes once; no other check sees them.
func (e *examination) allReal(context.Context) []Problem {
	if e.simulated == 0 || !e.upstream() {
		return nil
	}
	return []Problem{{
		Error, fmt.Sprintf("%d of %d nodes are simulated", e.simulated, e.simulated+len(e.nodes)),
		"Kubernetes' suite expects every node to run containers",
		"remove them: kubectl delete nodes -l " + nodespec.SimulatedNodes,
	}}
}
