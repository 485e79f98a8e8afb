package relocate

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"
)

// IsReady reports whether a pod is Ready.
func IsReady(p *corev1.Pod) bool {
	return slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// ServingIn returns the UIDs of the ready pods in an EndpointSlice.
func ServingIn(s *discoveryv1.EndpointSlice) []types.UID {
	var pods []types.UID
	for _, e := range s.Endpoints {
		if isPod(e.TargetRef) && (e.Conditions.Ready == nil || *e.Conditions.Ready) {
			pods = append(pods, e.TargetRef.UID)
		}
	}
	return pods
}
