package checkpoint

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/condition"
	"github.com/kluster-project/kluster/internal/snapshot/relocate"
)

func uidsOf(all []*corev1.Pod) sets.Set[types.UID] {
	return sets.New(xslices.Map(all, func(pod *corev1.Pod) types.UID { return pod.UID })...)
}

func hasFinished(p *corev1.Pod) bool {
	return p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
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

// hasExited reports whether a pod that was Ready has reached a final phase.
func hasExited(saved, live *corev1.Pod) bool {
	return condition.PodReady(saved) && live != nil && hasFinished(live)
}

// backsOff reports whether a pod that was Ready is in CrashLoopBackOff, which can last five minutes.
func backsOff(saved, live *corev1.Pod) bool {
	return condition.PodReady(saved) && live != nil && slices.ContainsFunc(live.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		return c.State.Waiting != nil && c.State.Waiting.Reason == "CrashLoopBackOff"
	})
}

// podUIDs returns the UIDs of the checkpoint's pods.
func (b *baseline) podUIDs() sets.Set[types.UID] {
	return sets.New(xslices.Map(b.under(pods), func(o *object) types.UID { return o.fields().GetUID() })...).Union(b.expiring)
}

// unready describes a node, pod or endpoint that was ready in the checkpoint and is not ready now. It
// returns "" if there is none.
func (b *baseline) unready(live state) string {
	for _, o := range b.under(nodes) {
		if why := apicall.NotReady(as[corev1.Node](live[o.key])); why != "" && apicall.NotReady(as[corev1.Node](o)) == "" {
			return describe(o).name() + ": " + why
		}
	}
	notReady := b.podsWhere(live, func(saved, now *corev1.Pod) bool { return condition.PodReady(saved) && !condition.PodReady(now) })
	if len(notReady) > 0 {
		o := live[sets.List(notReady)[0]]
		return describe(o).name() + ": " + apicall.PodState(as[corev1.Pod](o))
	}
	missing := servingIn(b.state).Difference(servingIn(live))
	for _, o := range b.under(pods) {
		if missing.Has(o.fields().GetUID()) {
			return describe(o).name() + ": not yet an endpoint of its Service"
		}
	}
	return ""
}

func servingIn(s state) sets.Set[types.UID] {
	return sets.New(xslices.FlatMap(s.under(endpointSlices), func(o *object) []types.UID { return relocate.ServingIn(as[discoveryv1.EndpointSlice](o)) })...)
}

func uidsOn(node string, all []*corev1.Pod) (uids []string) {
	for _, pod := range all {
		if pod.Spec.NodeName == node || pod.Spec.NodeName == "" {
			uids = append(uids, string(pod.UID))
		}
	}
	return uids
}

func (b *baseline) podsOn(node string, live state) (uids []types.UID) {
	for _, o := range live.under(pods) {
		if pod := as[corev1.Pod](o); pod.Spec.NodeName == node && !b.isDerived(o) {
			uids = append(uids, pod.UID)
		}
	}
	return uids
}
