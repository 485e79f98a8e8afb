package checkpoint

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/condition"
	"github.com/kluster-project/kluster/internal/snapshot/relocate"
)

// parkedScheduler is the schedulerName that keeps a pod unscheduled ("parked") during a restart. To
// restart a pod with the same UID, a reset clears its nodeName until the kubelet has cleaned it up.
// The Pod object remains, so its controller does not create a replacement.
const parkedScheduler = "kluster-reset"

// planner computes the etcd edits for a reset. It keeps state between iterations of the reset loop.
type planner struct {
	*baseline
	// forgotten holds the UIDs of pods that the kubelet has cleaned up and can now start again.
	forgotten sets.Set[types.UID]
	// holdsPods delays the restart of pods with PVCs until the volumes are restored.
	holdsPods bool
}

// plan holds the changes to make in one iteration of the reset loop.
type plan struct {
	edits []edit
	// These pods are being unbound from their nodes for a restart. All are stopped now, but the
	// postponed ones are cleaned up later. Both lists hold the pods as saved in the checkpoint.
	parked, postponed []*corev1.Pod
	// rearm is true if the network agent must be restarted so that it can install MetalLB again.
	rearm bool
}

// plan returns the etcd edits that undo the differences and restart the pods with the given keys.
func (p *planner) plan(live state, differences []difference, restart sets.Set[string]) (next plan) {
	restart = restart.Clone()
	for _, d := range differences {
		o := d.object()
		next.rearm = next.rearm || o.key == namespaces+"metallb-system" || d.live != nil && o.is(services) && d.live.text("spec", "type") == string(corev1.ServiceTypeLoadBalancer)
		switch {
		case d.saved == nil:
			next.edits = append(next.edits, edit{key: o.key})
		case o.is(pods) && (restart.Has(o.key) || mustRestart(d)):
			restart.Insert(o.key)
		default:
			next.edits = append(next.edits, edit{key: o.key, value: restored(d.saved, d.live), replace: d.live == nil || isReplaced(d)})
		}
	}
	for _, key := range sets.List(restart) {
		p.restart(&next, p.state[key], live[key])
	}
	// Postpone the cleanup of pods with PVCs, because their CSI driver may be restarting too.
	if others := xslices.Filter(next.parked, func(pod *corev1.Pod) bool { return !usesClaim(pod) }); len(others) > 0 && len(p.under(csiDrivers)) > 0 {
		next.parked, next.postponed = others, xslices.Filter(next.parked, usesClaim)
	}
	return next
}

// restart plans the next step of a pod restart. The pod is first unbound from its node, and then
// bound again once the kubelet has cleaned it up.
func (p *planner) restart(next *plan, saved, live *object) {
	pod := as[corev1.Pod](saved)
	relocate.ClearStatus(pod)
	isParked := live != nil && live.text("spec", "schedulerName") == parkedScheduler
	switch forgotten := p.forgotten.Has(pod.UID); {
	case forgotten && (!p.holdsPods || !usesClaim(pod)):
		p.forgotten.Delete(pod.UID)
	case forgotten && isParked:
		return
	default:
		next.parked = append(next.parked, pod.DeepCopy())
		pod.Spec.NodeName, pod.Spec.SchedulerName = "", parkedScheduler
	}
	next.edits = append(next.edits, edit{key: saved.key, value: toStored(pod), replace: !isParked})
}

// mustRestart reports whether a pod was deleted or had its spec changed since the checkpoint. Pods
// that had already finished are never restarted.
func mustRestart(d difference) bool {
	if hasFinished(as[corev1.Pod](d.saved)) {
		return false
	}
	return isGone(d) || slices.ContainsFunc(d.fields, func(f string) bool { return strings.HasPrefix(f, "spec.") })
}

func hasFinished(p *corev1.Pod) bool {
	return p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
}

// isGone reports whether an object of the checkpoint was deleted or replaced, or is being deleted.
func isGone(d difference) bool {
	return d.saved != nil && (d.live == nil || d.live.terminating() && !d.saved.terminating() || isReplaced(d))
}

func isReplaced(d difference) bool {
	return d.live != nil && d.live.fields().GetUID() != d.saved.fields().GetUID()
}

// restored returns the value to store for an object of the checkpoint. Pods and nodes keep the status
// that the kubelet reported.
func restored(saved, live *object) []byte {
	if live == nil || !saved.is(pods, nodes) || live.fields().GetUID() != saved.fields().GetUID() {
		return saved.stored
	}
	if bytes.Equal(saved.stored, live.stored) {
		return live.stored
	}
	merged := saved.fields().DeepCopy()
	merged.Object["status"] = live.fields().Object["status"]
	return toStored(merged)
}

// whyHard explains why the reset must restart the control plane, or returns "". A restart is needed
// to restore a deleted namespace, CRD or owner object. Running controllers remember the deletion,
// and would delete the object's contents or dependents again.
func (b *baseline) whyHard(differences []difference) string {
	for _, d := range differences {
		if isGone(d) && (d.saved.is(namespaces, crds) || b.isOwner(d.saved)) {
			return describe(d.saved).name() + " was deleted, and controllers remember its UID"
		}
	}
	return ""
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

// image returns the etcd keys and values for a hard reset to restore. It omits the control plane's
// leases, so that the restarted components do not wait for them to expire.
func (b *baseline) image(live state, edits []edit) map[string][]byte {
	values := map[string][]byte{}
	for key, saved := range b.state {
		values[key] = restored(saved, live[key])
	}
	for _, e := range edits {
		values[e.key] = e.value
	}
	maps.DeleteFunc(values, func(key string, value []byte) bool {
		return value == nil || (&object{key: key}).is("masterleases/", "peerserverleases/", "leases/kube-system/", "events/")
	})
	return values
}
