package checkpoint

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/snapshot/relocate"
)

// This file defines when a cluster equals a checkpoint. docs/reset.md states the same rules.

var (
	// heartbeats are the etcd key prefixes of component liveness objects, which a reset ignores.
	heartbeats = []string{"masterleases/", "peerserverleases/", "leases/kube-node-lease/", "leases/kube-system/apiserver-", "leases/kube-system/kube-", "storageversions/"}
	// chatter lists the etcd key prefixes of objects that change constantly. A reset deletes new
	// ones without reporting them.
	chatter = []string{"events/", leases, "leasecandidates/"}
)

// baseline holds the API objects saved in a checkpoint.
type baseline struct {
	state
	// owners holds the UIDs that appear in owner references.
	owners sets.Set[types.UID]
	// expiring holds the UIDs of the pods and Jobs that disappear by themselves.
	expiring sets.Set[types.UID]
}

// newBaseline builds a baseline from the saved objects. It drops short-lived pods and Jobs, such as
// those of a CronJob, because a controller would delete them again after a reset.
func newBaseline(saved state) *baseline {
	expiring := sets.New[types.UID]()
	for _, job := range saved.under("jobs/") {
		_, hasTTL, _ := unstructured.NestedFieldNoCopy(job.fields().Object, "spec", "ttlSecondsAfterFinished")
		if owner := metav1.GetControllerOf(job.fields()); hasTTL || owner != nil && owner.Kind == "CronJob" {
			expiring.Insert(job.fields().GetUID())
		}
	}
	for _, pod := range saved.under(pods) {
		if owner := metav1.GetControllerOf(pod.fields()); pod.terminating() || owner != nil && expiring.Has(owner.UID) {
			expiring.Insert(pod.fields().GetUID())
		}
	}
	maps.DeleteFunc(saved, func(_ string, o *object) bool { return o.is(pods, "jobs/") && expiring.Has(o.fields().GetUID()) })
	return &baseline{state: saved, expiring: expiring}
}

// isOwner reports whether any object of the checkpoint is owned by o.
func (b *baseline) isOwner(o *object) bool {
	if b.owners == nil {
		b.owners = sets.New[types.UID]()
		for _, saved := range b.state {
			for _, ref := range saved.fields().GetOwnerReferences() {
				b.owners.Insert(ref.UID)
			}
		}
	}
	return b.owners.Has(o.fields().GetUID())
}

// isDerived reports whether Kubernetes or the pod network keeps an object up to date by itself, as
// with mirror pods and most EndpointSlices. A reset ignores such objects.
func (b *baseline) isDerived(o *object) bool {
	switch meta := o.fields; {
	case o.is(heartbeats...), o.is("secrets/kube-system/bootstrap-token-") && b.state[o.key] != nil: // tokens expire
		return true
	case o.is(pods, "jobs/"):
		return b.expiring.Has(meta().GetUID()) || meta().GetAnnotations()[corev1.MirrorPodAnnotationKey] != ""
	case o.is("services/endpoints/"):
		return b.hasManagedEndpoints(meta().GetNamespace(), meta().GetName())
	case o.is(endpointSlices):
		labels := meta().GetLabels()
		service := b.state[services+meta().GetNamespace()+"/"+labels[discoveryv1.LabelServiceName]]
		return o.key == endpointSlices+"default/kubernetes" || service != nil && strings.HasSuffix(labels[discoveryv1.LabelManagedBy], "-controller.k8s.io")
	}
	return b.isNetworkState(o)
}

func (b *baseline) hasManagedEndpoints(namespace, name string) bool {
	service := b.state[services+namespace+"/"+name]
	return service != nil && (service.key == services+"default/kubernetes" || len(as[corev1.Service](service).Spec.Selector) > 0)
}

// difference pairs an object's checkpoint and live versions. A version that does not exist is nil.
type difference struct {
	saved, live *object
	// fields lists the paths of the changed fields. It is empty for an added or deleted object.
	fields []string
	// once is true if only a reset's first pass undoes the difference. If it returns, a controller
	// computes it.
	once bool
	// quiet is true if the difference is not reported.
	quiet bool
}

func (d difference) object() *object {
	if d.saved != nil {
		return d.saved
	}
	return d.live
}

// compare returns the differences from the live state, sorted by key.
func (b *baseline) compare(live state) []difference {
	var all []difference
	for _, key := range sets.List(sets.KeySet(b.state).Union(sets.KeySet(live))) {
		if d, differs := b.compareOne(b.state[key], live[key]); differs {
			all = append(all, d)
		}
	}
	return all
}

func (b *baseline) compareOne(saved, live *object) (d difference, differs bool) {
	d = difference{saved: saved, live: live}
	switch {
	case saved != nil && live != nil && bytes.Equal(saved.stored, live.stored), b.isDerived(d.object()):
		return d, false
	case saved == nil:
		d.once = live.is(chatter...)
		d.quiet = d.once
		return d, true
	case saved.is(chatter...) && (!saved.is(leases) || b.isElection(saved.key)):
		return d, false
	case live == nil:
		return d, true
	case saved.fields().Object == nil:
		d.fields = []string{"encrypted content"}
		return d, true
	}
	return compareVersions(saved, live)
}

// compareVersions compares two versions of an object whose stored bytes differ.
func compareVersions(saved, live *object) (d difference, differs bool) {
	d = difference{saved: saved, live: live, fields: changedFields("", essence(saved), essence(live))}
	if !maps.Equal(unknownFields(saved), unknownFields(live)) {
		d.fields = append(d.fields, "fields that kluster does not know")
	}
	d.once = len(d.fields) == 0 || saved.is(leases)
	d.fields = append(d.fields, changedStatus(saved, live)...)
	if len(d.fields) > 0 {
		return d, true
	}
	// Only timestamps, managedFields or a computed status differ.
	d.quiet = true
	return d, !saved.hasComputedStatus() && !saved.is(leases) && saved.key != clusterInfo
}

// unknownFields returns the fields outside the status that are newer than kluster's client-go.
func unknownFields(o *object) map[string]string {
	fields := relocate.UnknownFields(o.stored)
	maps.DeleteFunc(fields, func(path, _ string) bool { return strings.HasPrefix(path, relocate.StatusPath) })
	return fields
}

const clusterInfo = "configmaps/kube-public/cluster-info"

// essence returns an object without its status and the fields that comparisons ignore.
func essence(o *object) map[string]any {
	u := o.fields().DeepCopy()
	delete(u.Object, "status")
	u.SetManagedFields(nil)
	u.SetResourceVersion("")
	switch {
	case o.is(nodes):
		taints, _, _ := unstructured.NestedSlice(u.Object, "spec", "taints")
		for i, taint := range slices.Backward(as[corev1.Node](o).Spec.Taints) {
			if isConditionTaint(taint) {
				taints = slices.Delete(taints, i, i+1)
			}
		}
		_ = unstructured.SetNestedSlice(u.Object, append([]any{}, taints...), "spec", "taints") // spec is a map
	case o.is(pods):
		setNetworkAnnotations(u, nil)
	case o.is(leases):
		unstructured.RemoveNestedField(u.Object, "spec", "renewTime")
	case o.key == clusterInfo: // ignore cluster-info's signatures, which expire with their tokens
		data, _ := u.Object["data"].(map[string]any)
		maps.DeleteFunc(data, func(key string, _ any) bool { return strings.HasPrefix(key, "jws-") })
	}
	return u.Object
}

// isConditionTaint reports whether the node controller sets a taint to reflect a node's condition.
func isConditionTaint(t corev1.Taint) bool {
	return slices.Contains([]string{
		corev1.TaintNodeNotReady, corev1.TaintNodeUnreachable, corev1.TaintNodeMemoryPressure,
		corev1.TaintNodeDiskPressure, corev1.TaintNodePIDPressure, corev1.TaintNodeNetworkUnavailable,
	}, t.Key)
}

// changedFields returns the sorted paths at which two JSON objects differ. It does not descend into
// lists.
func changedFields(prefix string, a, b map[string]any) (paths []string) {
	for _, key := range sets.List(sets.KeySet(a).Union(sets.KeySet(b))) {
		if reflect.DeepEqual(a[key], b[key]) {
			continue
		}
		left, _ := a[key].(map[string]any)
		right, _ := b[key].(map[string]any)
		if inner := changedFields(prefix+key+".", left, right); len(inner) > 0 {
			paths = append(paths, inner...)
		} else {
			paths = append(paths, prefix+key)
		}
	}
	return paths
}
