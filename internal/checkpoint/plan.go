package checkpoint

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/snapshot/relocate"
)

// parkedScheduler is the schedulerName that keeps a pod unscheduled ("parked") during a restart. To
// restart a pod with the same UID, a reset clears its nodeName until the kubelet has cleaned it up.
// The Pod object remains, so its controller does not create a replacement.
const parkedScheduler = "kluster-reset"

func isParked(pod *object) bool {
	return pod != nil && pod.text("spec", "schedulerName") == parkedScheduler
}

// plan holds the changes that one pass makes to the API objects.
type plan struct {
	edits []edit
	// These pods are being unbound from their nodes for a restart. All are stopped now, but the
	// postponed ones are cleaned up later. The lists hold the pods as saved in the checkpoint.
	parked, postponed []*corev1.Pod
	// rebound holds the parked pods that start again.
	rebound []*corev1.Pod
	// rearm is true if the network agent must be restarted so that it can install MetalLB again.
	rearm bool
}

func (p plan) editsPods() bool {
	return slices.ContainsFunc(p.edits, func(e edit) bool { return strings.HasPrefix(e.key, pods) })
}

// restarts says which pods to restart, and when they may start again.
type restarts struct {
	// keys holds pods to restart even if their objects are unchanged.
	keys sets.Set[string]
	// forgotten holds the pods that the kubelet has cleaned up.
	forgotten sets.Set[types.UID]
	// holdsPods delays the start of pods with PVCs until the volumes are restored.
	holdsPods bool
}

// plan returns the etcd edits that undo the differences and restart pods.
func (b *baseline) plan(live state, differences []difference, r restarts) plan {
	next := plan{edits: b.releases(live), rearm: slices.ContainsFunc(differences, affectsMetalLB)}
	restart := r.keys.Clone()
	for _, d := range differences {
		o := d.object()
		switch {
		case d.saved == nil:
			next.edits = append(next.edits, edit{key: o.key})
		case o.is(pods) && (restart.Has(o.key) || mustRestart(d)):
			restart.Insert(o.key)
		default:
			next.edits = append(next.edits, edit{key: o.key, value: restored(d), replace: d.live == nil || isReplaced(d)})
		}
	}
	for _, key := range sets.List(restart) {
		next.addRestart(b.state[key], live[key], r)
	}
	// Postpone the cleanup of pods with PVCs, because their CSI driver may be restarting too.
	withoutClaims := xslices.Filter(next.parked, func(pod *corev1.Pod) bool { return !usesClaim(pod) })
	if len(withoutClaims) > 0 && len(b.under(csiDrivers)) > 0 {
		next.postponed = xslices.Filter(next.parked, usesClaim)
		next.parked = withoutClaims
	}
	return next
}

func affectsMetalLB(d difference) bool {
	if d.object().key == namespaces+"metallb-system" {
		return true
	}
	return d.live != nil && d.live.is(services) && d.live.text("spec", "type") == string(corev1.ServiceTypeLoadBalancer)
}

// addRestart adds the next step of a pod's restart. The pod is first unbound from its node, and then
// bound again once the kubelet has cleaned it up.
func (p *plan) addRestart(saved, live *object, r restarts) {
	pod := as[corev1.Pod](saved)
	value := notStarted(saved)
	forgotten := r.forgotten.Has(pod.UID)
	held := r.holdsPods && usesClaim(pod)
	switch {
	case forgotten && !held:
		p.rebound = append(p.rebound, pod)
	case forgotten && isParked(live):
		return
	default:
		p.parked = append(p.parked, pod)
		unstructured.RemoveNestedField(value.Object, "spec", "nodeName")
		_ = unstructured.SetNestedField(value.Object, parkedScheduler, "spec", "schedulerName") // spec is a map
	}
	p.edits = append(p.edits, edit{key: saved.key, value: saved.edited(value), replace: !isParked(live)})
}

// notStarted returns a saved pod with the status that it had before its first start.
func notStarted(saved *object) *unstructured.Unstructured {
	pod := as[corev1.Pod](saved)
	relocate.ClearStatus(pod)
	pod.Status.Conditions = nil
	status, _ := runtime.DefaultUnstructuredConverter.ToUnstructured(&pod.Status) // it was decoded the same way
	value := saved.fields().DeepCopy()
	value.Object["status"] = withWrittenStatus(status, saved)
	setNetworkAnnotations(value, nil)
	return value
}

// mustRestart reports whether a pod was deleted or had its spec changed since the checkpoint. Pods
// that had already finished are never restarted.
func mustRestart(d difference) bool {
	if hasFinished(as[corev1.Pod](d.saved)) {
		return false
	}
	return isGone(d) || slices.ContainsFunc(d.fields, func(f string) bool { return strings.HasPrefix(f, "spec.") })
}

// isGone reports whether an object of the checkpoint was deleted or replaced, or is being deleted.
func isGone(d difference) bool {
	return d.saved != nil && (d.live == nil || d.live.terminating() && !d.saved.terminating() || isReplaced(d))
}

func isReplaced(d difference) bool {
	return d.live != nil && d.live.fields().GetUID() != d.saved.fields().GetUID()
}

// restored returns the value to store for an object of the checkpoint. Pods and nodes keep the status
// that the kubelet reported. So do other kinds with a computed status, if only their status changed.
func restored(d difference) []byte {
	if d.live == nil || isReplaced(d) || bytes.Equal(d.saved.stored, d.live.stored) {
		return d.saved.stored
	}
	keepsStatus := d.saved.is(pods, nodes) || d.once && d.saved.hasComputedStatus()
	if !keepsStatus {
		return d.saved.stored
	}
	computed, _ := d.live.splitStatus()
	merged := d.saved.fields().DeepCopy()
	merged.Object["status"] = withWrittenStatus(computed, d.saved)
	if d.saved.is(pods) {
		setNetworkAnnotations(merged, d.live.fields().GetAnnotations())
	}
	return d.saved.edited(merged)
}

// image returns the etcd keys and values for a hard reset to restore. It omits the control plane's
// leases, so that the restarted components do not wait for them to expire.
func (b *baseline) image(live state, edits []edit) map[string][]byte {
	values := map[string][]byte{}
	for key, saved := range b.state {
		values[key] = restored(difference{saved: saved, live: live[key]})
		if live[key] != nil && b.isElection(key) {
			values[key] = live[key].stored
		}
	}
	b.keepNetworkState(values, live)
	for _, e := range edits {
		values[e.key] = e.value
	}
	maps.DeleteFunc(values, func(key string, value []byte) bool {
		return value == nil || hasPrefix(key, "masterleases/", "peerserverleases/", "leases/kube-system/", "events/")
	})
	return values
}
