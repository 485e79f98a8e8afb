package diagnose

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/spec/history"
)

// runtimeIn returns the runtime's name in a container ID or in a node's runtime version, or "".
func runtimeIn(id string) string {
	name, _, found := strings.Cut(id, "://")
	if !found {
		return ""
	}
	return name
}

// runtimeOf returns the container runtime that runs a pod or ran it last, or "" if that is unknown.
func (v *view) runtimeOf(pod *corev1.Pod) string {
	if pod.DeletionTimestamp == nil {
		for _, n := range v.Nodes {
			if n.Name == pod.Spec.NodeName {
				return runtimeIn(n.Status.NodeInfo.ContainerRuntimeVersion)
			}
		}
	}
	// The node's runtime may have been swapped since the deletion.
	for _, status := range history.Statuses(pod) {
		if name := runtimeIn(status.ContainerID); name != "" {
			return name
		}
	}
	return ""
}
