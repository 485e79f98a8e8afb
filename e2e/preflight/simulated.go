package preflight

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func isSimulated(n corev1.Node) bool {
	return n.Labels[nodespec.SimulatedLabel] == nodespec.SimulatedValue
}

// simulatedNodes reports one problem for all simulated nodes. Other checks ignore those nodes.
func (e *checker) simulatedNodes(context.Context) []Problem {
	if e.simulated == 0 || !e.upstream() {
		return nil
	}
	return []Problem{{
		Error, fmt.Sprintf("%d of %d nodes are simulated", e.simulated, e.simulated+len(e.nodes)),
		"the Kubernetes suite expects every node to run containers",
		"remove them: kubectl delete nodes -l " + nodespec.SimulatedNodes,
	}}
}
