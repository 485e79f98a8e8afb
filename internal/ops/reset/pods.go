package reset

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/ownership"
	"github.com/kluster-project/kluster/internal/kube/readiness"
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

// isUsers reports whether a pod belongs to one of the user's workloads.
func (b *baseline) isUsers(pod *corev1.Pod) bool {
	top := b.workloadOf(pod)
	return top == nil || ownership.IsUsers(top.fields())
}

// isApplication is like isUsers, but excludes agents on the nodes' network. Other pods may need those in
// order to stop, so they restart no more often than Kubernetes' own.
func (b *baseline) isApplication(pod *corev1.Pod) bool {
	top := b.workloadOf(pod)
	isAgent := pod.Spec.HostNetwork && top != nil && top.is("daemonsets/")
	return !isAgent && b.isUsers(pod)
}

// workloadOf returns a saved pod's top-level controller, or the pod itself.
func (b *baseline) workloadOf(pod *corev1.Pod) *object {
	top := b.state[keyOf(pod)]
	if top == nil {
		return nil
	}
	// Looking owners up by UID would decode every object.
	for range 2 { // a ReplicaSet, and its Deployment
		if owner := metav1.GetControllerOf(top.fields()); owner != nil {
			top = cmp.Or(b.state[strings.ToLower(owner.Kind)+"s/"+pod.Namespace+"/"+owner.Name], top)
		}
	}
	return top
}

// userPods returns the user's pods that have not finished.
func (b *baseline) userPods() []*corev1.Pod {
	return podsAt(b.state, b.podsWhere(nil, func(saved, _ *corev1.Pod) bool { return b.isUsers(saved) }))
}

func (b *baseline) userPod(uid types.UID) *corev1.Pod {
	pod, _ := xslices.Find(b.userPods(), func(pod *corev1.Pod) bool { return pod.UID == uid })
	return pod
}

func podsAt(saved state, keys sets.Set[string]) []*corev1.Pod {
	return xslices.Map(sets.List(keys), func(key string) *corev1.Pod { return as[corev1.Pod](saved[key]) })
}

func statusesOf(pod *corev1.Pod) []corev1.ContainerStatus {
	return slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
}

// wasCrashing reports whether a pod that was not Ready had failed before.
func wasCrashing(saved *corev1.Pod) bool {
	return !readiness.PodReady(saved) && slices.ContainsFunc(statusesOf(saved), func(c corev1.ContainerStatus) bool {
		return c.RestartCount > 0 || c.State.Terminated != nil && c.State.Terminated.ExitCode != 0
	})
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

func (g goal) podsOn(node string, live state) (uids []types.UID) {
	for _, o := range live.under(pods) {
		if o.text("spec", "nodeName") == node && !g.saved.isDerived(o) {
			uids = append(uids, o.fields().GetUID())
		}
	}
	return uids
}
