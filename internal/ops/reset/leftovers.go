package reset

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// This file decides which differences at the end of a reset follow from the restart of pods.

// withoutWork returns the differences that do not. Each one needs its own writer.
func (v *verifier) withoutWork(left []difference) []difference {
	if len(left) == 0 || len(v.plan.restarts) == 0 {
		return left
	}
	if slices.ContainsFunc(v.workers, v.plan.reloads) { // a new image may bring other credentials
		return nil
	}
	var ofRestarted, ofOthers []grant
	for _, o := range v.goal.saved.under(pods) {
		pod := as[corev1.Pod](o)
		if v.plan.restarts.Has(o.key) {
			ofRestarted = append(ofRestarted, v.goal.saved.grantsOf(pod, writeVerbs)...)
		} else if !hasFinished(pod) {
			ofOthers = append(ofOthers, v.goal.saved.grantsOf(pod, writeVerbs)...)
		}
	}
	others := xslices.Filter(left, func(d difference) bool {
		// A controller that kept running may react to a restart, but not bring back what the test added.
		isBack := d.saved == nil && v.found[d.live.key] != nil
		one := []difference{d}
		return !coversAny(ofRestarted, one) && (isBack || !coversAny(ofOthers, one))
	})
	if len(others) < len(left) || slices.ContainsFunc(v.workers, belongsToJob) {
		return slices.DeleteFunc(others, isByKubernetes)
	}
	return others
}

// isByKubernetes reports whether Kubernetes has derived a difference from another one, as it does with the
// pods of a new Deployment.
func isByKubernetes(d difference) bool {
	if d.live == nil {
		return len(d.saved.fields().GetOwnerReferences()) > 0 || d.saved.is(jobs, "ipaddresses/")
	}
	if d.saved != nil {
		return isKubernetes(lastManager(d.live))
	}
	if len(d.live.fields().GetManagedFields()) == 0 {
		return d.live.is("serviceaccounts/", "ipaddresses/")
	}
	// It also writes the status of objects that others have created.
	return slices.ContainsFunc(d.live.fields().GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Subresource == "" && isKubernetes(entry.Manager)
	})
}

func isKubernetes(manager string) bool {
	return slices.Contains([]string{"kube-apiserver", "kubelet", controllerManager, scheduler}, manager)
}

// lastManager returns the client that last wrote an object, or "".
func lastManager(o *object) string {
	if o == nil {
		return ""
	}
	var last metav1.ManagedFieldsEntry
	for _, entry := range o.fields().GetManagedFields() {
		if !entry.Time.Before(last.Time) {
			last = entry
		}
	}
	return last.Manager
}
