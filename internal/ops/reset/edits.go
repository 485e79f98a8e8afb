package reset

import (
	"bytes"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/store/relocate"
)

// This file turns a plan into etcd edits.

// parkedScheduler is the schedulerName that keeps a pod unscheduled ("parked") during a restart. To
// restart a pod with the same UID, a reset clears its nodeName until the kubelet has cleaned it up.
const parkedScheduler = "kluster-reset"

// controllerLeases are held by the components that restartPath stops.
var controllerLeases = []string{leases + "kube-system/" + controllerManager, leases + "kube-system/" + scheduler}

func isParked(pod *object) bool {
	return pod != nil && pod.text("spec", "schedulerName") == parkedScheduler
}

// removals returns the edits that leave the writers nothing to work on. They delete the new objects,
// and park the pods that will start again.
func (b *baseline) removals(live state, p plan) []edit {
	var edits []edit
	for _, d := range b.compare(live) {
		if d.saved == nil {
			edits = append(edits, edit{key: d.live.key})
		}
	}
	return append(edits, b.parkings(live, p)...)
}

func (b *baseline) parkings(live state, p plan) []edit {
	var edits []edit
	for _, key := range sets.List(p.restarts) {
		if !isParked(live[key]) {
			edits = append(edits, edit{key: key, value: parked(b.state[key]), replace: true})
		}
	}
	return edits
}

// edits returns the edits that undo all differences, except that restarted pods stay parked.
func (b *baseline) edits(live state, p plan) []edit {
	edits := slices.Concat(b.removals(live, p), b.releases(live, p))
	for _, d := range b.compare(live) {
		// A running controller keeps its computed status up to date.
		isCurrent := d.computed && p.path == livePath
		if d.saved != nil && !p.restarts.Has(d.saved.key) && !isCurrent {
			edits = append(edits, edit{key: d.saved.key, value: restored(d), replace: d.live == nil || isReplaced(d)})
		}
	}
	if p.path == livePath {
		return edits
	}
	return append(edits, b.controllerRestart()...)
}

// controllerRestart returns the edits that go with a restart of the controller manager and the scheduler.
func (b *baseline) controllerRestart() []edit {
	var edits []edit
	for _, key := range controllerLeases { // the new processes would wait for these to expire
		edits = append(edits, edit{key: key})
	}
	return append(edits, b.unobserved()...)
}

// unobserved returns edits that mark the workloads of kube-system as not yet seen by their controller.
// They count as ready again only when the new controller manager works.
func (b *baseline) unobserved() []edit {
	return xslices.Map(b.under("deployments/kube-system/", "daemonsets/kube-system/"), func(o *object) edit {
		value := o.fields().DeepCopy()
		unstructured.RemoveNestedField(value.Object, "status", "observedGeneration")
		return edit{key: o.key, value: o.edited(value)}
	})
}

func parked(saved *object) []byte {
	value := notStarted(saved)
	unstructured.RemoveNestedField(value.Object, "spec", "nodeName")
	_ = unstructured.SetNestedField(value.Object, parkedScheduler, "spec", "schedulerName") // spec is a map
	return saved.edited(value)
}

// unpark returns the edit that starts a parked pod.
func (b *baseline) unpark(pod *corev1.Pod) edit {
	saved := b.state[keyOf(pod)]
	return edit{key: saved.key, value: saved.edited(notStarted(saved))}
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

// restored returns the value to store for an object of the checkpoint. Pods and nodes keep the status
// that the kubelet reported.
func restored(d difference) []byte {
	if d.live == nil || isReplaced(d) || !d.saved.is(pods, nodes) || bytes.Equal(d.saved.stored, d.live.stored) {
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
func (b *baseline) image(live state, p plan) map[string][]byte {
	values := map[string][]byte{}
	for key, saved := range b.state {
		values[key] = restored(difference{saved: saved, live: live[key]})
		if live[key] != nil && b.isElection(key) {
			values[key] = live[key].stored
		}
	}
	for _, o := range xslices.Filter(live.under(pods, jobs), b.isExpiring) {
		values[o.key] = o.stored
	}
	b.keepNetworkState(values, live)
	for _, e := range b.edits(live, p) {
		values[e.key] = e.value
	}
	for key := range p.restarts {
		values[key] = parked(b.state[key])
	}
	maps.DeleteFunc(values, func(key string, value []byte) bool {
		return value == nil || hasPrefix(key, "masterleases/", "peerserverleases/", "leases/kube-system/apiserver-", "events/")
	})
	return values
}
