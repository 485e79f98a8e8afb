package checkpoint

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/condition"
)

func nameOf(pod *corev1.Pod) string { return pod.Namespace + "/" + pod.Name }
func keyOf(pod *corev1.Pod) string  { return pods + nameOf(pod) }

func uidsOf(all []*corev1.Pod) sets.Set[types.UID] {
	return sets.New(xslices.Map(all, func(pod *corev1.Pod) types.UID { return pod.UID })...)
}

func hasFinished(p *corev1.Pod) bool {
	return p != nil && (p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed)
}

// podsWhere returns the keys of the checkpoint's unfinished pods for which match returns true. For
// a pod that no longer exists, match is called with a nil live argument.
func (b *baseline) podsWhere(live state, match func(saved, live *corev1.Pod) bool) sets.Set[string] {
	keys := sets.New[string]()
	for _, o := range b.under(pods) {
		saved := as[corev1.Pod](o)
		var now *corev1.Pod
		if live[o.key] != nil {
			now = as[corev1.Pod](live[o.key])
		}
		if !b.isDerived(o) && !hasFinished(saved) && match(saved, now) {
			keys.Insert(o.key)
		}
	}
	return keys
}

// hasRestarted reports whether the kubelet has restarted a container of a pod that was Ready. The new
// process may have replaced what the old one wrote, and its next crash would meet a longer back-off.
func hasRestarted(saved, live *corev1.Pod) bool {
	if live == nil || !condition.PodReady(saved) {
		return false
	}
	known := xslices.Map(statusesOf(saved), func(c corev1.ContainerStatus) string { return c.ContainerID })
	return slices.ContainsFunc(statusesOf(live), func(c corev1.ContainerStatus) bool {
		return c.RestartCount > 0 && !slices.Contains(known, c.ContainerID)
	})
}

func statusesOf(pod *corev1.Pod) []corev1.ContainerStatus {
	return slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
}

// podUIDs returns the UIDs of the checkpoint's pods.
func (b *baseline) podUIDs() sets.Set[types.UID] {
	return uidsOf(xslices.Map(b.under(pods), as[corev1.Pod])).Union(sets.KeySet(b.expiring))
}

// uidsOn includes unscheduled pods, which a test may have let run on any node.
func uidsOn(node string, all []*corev1.Pod) (uids []types.UID) {
	for _, pod := range all {
		if pod.Spec.NodeName == node || pod.Spec.NodeName == "" {
			uids = append(uids, pod.UID)
		}
	}
	return uids
}

func (b *baseline) podsOn(node string, live state) (uids []types.UID) {
	for _, o := range live.under(pods) {
		if o.text("spec", "nodeName") == node && !b.isDerived(o) {
			uids = append(uids, o.fields().GetUID())
		}
	}
	return uids
}
