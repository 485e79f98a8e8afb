package readiness

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// PodReady reports whether a pod is Ready.
func PodReady(pod *corev1.Pod) bool { return PodHas(pod, corev1.PodReady) }

// PodHas reports whether a pod's condition of the given type is True.
func PodHas(pod *corev1.Pod, kind corev1.PodConditionType) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == kind && c.Status == corev1.ConditionTrue
	})
}
