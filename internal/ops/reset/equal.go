package reset

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/store/relocate"
)

// This file defines when a cluster equals a checkpoint.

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
	// expiring holds the pods and Jobs that disappear by themselves. They are not in state.
	expiring map[types.UID]*object
	// byUID and bindings are filled on first use.
	byUID    map[types.UID]*object
	bindings []*rbacv1.RoleBinding
}

// newBaseline builds a baseline from the saved objects. It sets short-lived pods and Jobs aside,
// because a controller would delete them again if a reset brought them back.
func newBaseline(saved state) *baseline {
	b := &baseline{state: maps.Clone(saved), expiring: map[types.UID]*object{}}
	for _, o := range saved.under(jobs, pods) { // sorted, so Jobs come first
		if b.expires(o) {
			b.expiring[o.fields().GetUID()] = o
			delete(b.state, o.key)
		}
	}
	return b
}

func (b *baseline) expires(o *object) bool {
	owner := metav1.GetControllerOf(o.fields())
	if o.is(pods) {
		return o.terminating() || owner != nil && b.expiring[owner.UID] != nil
	}
	_, hasTTL, _ := unstructured.NestedFieldNoCopy(o.fields().Object, "spec", "ttlSecondsAfterFinished")
	return isScheduled(o) || hasTTL && (hasCondition(o, "Complete") || hasCondition(o, "Failed"))
}

func (b *baseline) isExpiring(o *object) bool {
	return o.is(pods, jobs) && b.expiring[o.fields().GetUID()] != nil
}

// isScheduled reports whether o is the Job of a CronJob.
func isScheduled(o *object) bool {
	owner := metav1.GetControllerOf(o.fields())
	return o.is(jobs) && owner != nil && owner.Kind == "CronJob"
}

// ownersOf returns the objects of the checkpoint that own o.
func (b *baseline) ownersOf(o *object) (owners []*object) {
	for _, ref := range o.fields().GetOwnerReferences() {
		if b.byUID == nil {
			b.byUID = map[types.UID]*object{}
			for _, saved := range b.state {
				b.byUID[saved.fields().GetUID()] = saved
			}
		}
		if owner := b.byUID[ref.UID]; owner != nil {
			owners = append(owners, owner)
		}
	}
	return owners
}

// isRun reports whether a new object is a Job that a CronJob of the checkpoint has started, or a pod
// of one. A reset deletes these, but the next ones can appear at any time.
func (b *baseline) isRun(o *object, live state) bool {
	if !o.is(pods, jobs) {
		return false
	}
	if owner := metav1.GetControllerOf(o.fields()); owner != nil && owner.Kind == "Job" {
		o = live[jobs+o.fields().GetNamespace()+"/"+owner.Name]
	}
	// "kubectl create job --from" sets an owner too.
	return o != nil && isScheduled(o) && len(b.ownersOf(o)) > 0 && o.fields().GetAnnotations()["cronjob.kubernetes.io/instantiate"] == ""
}

// isDerived reports whether Kubernetes or the pod network keeps an object up to date by itself, as
// with mirror pods and most EndpointSlices. A reset ignores such objects.
func (b *baseline) isDerived(o *object) bool {
	switch meta := o.fields; {
	case o.is(heartbeats...), o.is("secrets/kube-system/bootstrap-token-") && b.state[o.key] != nil: // tokens expire
		return true
	case o.is(pods, jobs):
		return b.isExpiring(o) || meta().GetAnnotations()[corev1.MirrorPodAnnotationKey] != ""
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
	// quiet is true if the difference is undone, but not reported.
	quiet bool
	// computed is true if only a status that Kubernetes computes differs. It implies quiet.
	computed bool
}

func (d difference) object() *object {
	if d.saved != nil {
		return d.saved
	}
	return d.live
}

// isReported excludes the allocation of node ports too, which follows from the Services.
func (d difference) isReported() bool { return !d.quiet && !d.object().is(portRanges) }

// changesOnly reports whether an object was changed, and only in matching fields.
func (d difference) changesOnly(match func(field string) bool) bool {
	return len(d.fields) > 0 && len(xslices.Filter(d.fields, match)) == len(d.fields)
}

func isSpec(field string) bool   { return strings.HasPrefix(field, "spec.") }
func isStatus(field string) bool { return strings.HasPrefix(field, "status.") }

// isGone reports whether an object of the checkpoint was deleted or replaced, or is being deleted.
func isGone(d difference) bool {
	return d.saved != nil && (d.live == nil || d.live.terminating() && !d.saved.terminating() || isReplaced(d))
}

func isReplaced(d difference) bool {
	return d.live != nil && d.live.fields().GetUID() != d.saved.fields().GetUID()
}

// compare returns the differences from the live state, sorted by key.
func (b *baseline) compare(live state) []difference {
	var all []difference
	for _, key := range sets.List(sets.KeySet(b.state).Union(sets.KeySet(live))) {
		if d, differs := b.compareOne(key, live); differs {
			all = append(all, d)
		}
	}
	return all
}

// reported returns the differences that "kluster diff" lists.
func (b *baseline) reported(live state) []difference {
	return xslices.Filter(b.compare(live), difference.isReported)
}

func (b *baseline) compareOne(key string, all state) (d difference, differs bool) {
	saved, live := b.state[key], all[key]
	d = difference{saved: saved, live: live}
	switch {
	case saved != nil && live != nil && bytes.Equal(saved.stored, live.stored), b.isDerived(d.object()):
		return d, false
	case saved == nil:
		d.quiet = live.is(chatter...) || b.isRun(live, all)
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
	d.fields = append(d.fields, changedStatus(saved, live)...)
	if len(d.fields) > 0 {
		return d, true
	}
	d.quiet, d.computed = true, saved.hasComputedStatus()
	if d.computed {
		return d, !saved.is(ongoingStatus...) && !reflect.DeepEqual(saved.status(), live.status())
	}
	// Only timestamps or managedFields differ.
	return d, !saved.is(leases) && saved.key != clusterInfo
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
