package reset

import (
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	kjson "k8s.io/apimachinery/pkg/util/json"

	"github.com/kluster-project/kluster/internal/store/etcddb"
	"github.com/kluster-project/kluster/internal/store/relocate"
)

// root is the prefix of the API server's keys in etcd. The other constants are relative to it.
const (
	root                = "/registry/"
	apiServices         = "apiregistration.k8s.io/"
	claims              = "persistentvolumeclaims/"
	clusterRoleBindings = "clusterrolebindings/"
	clusterRoles        = "clusterroles/"
	configMaps          = "configmaps/"
	crds                = "apiextensions.k8s.io/customresourcedefinitions/"
	csiDrivers          = "csidrivers/"
	endpointSlices      = "endpointslices/"
	jobs                = "jobs/"
	leases              = "leases/"
	namespaces          = "namespaces/"
	nodes               = "minions/"
	pods                = "pods/"
	portRanges          = "ranges/"
	quotas              = "resourcequotas/"
	roleBindings        = "rolebindings/"
	roles               = "roles/"
	secrets             = "secrets/"
	services            = "services/specs/"
	snapshotContents    = "snapshot.storage.k8s.io/volumesnapshotcontents/"
	volumes             = "persistentvolumes/"
)

var workloads = []string{"daemonsets/", "deployments/", "replicasets/", "statefulsets/"}

// state holds a cluster's objects by key, relative to root.
type state map[string]*object

func stateOf(db *etcddb.DB) state {
	s := state{}
	for _, e := range db.Entries {
		s.add(e.Key, e.Value)
	}
	return s
}

func (s state) add(key string, value []byte) {
	if key, ok := strings.CutPrefix(key, root); ok {
		s[key] = &object{key: key, stored: value}
	}
}

// under returns the objects whose keys have one of the prefixes, sorted by key.
func (s state) under(prefixes ...string) (found []*object) {
	for _, o := range s {
		if o.is(prefixes...) {
			found = append(found, o)
		}
	}
	slices.SortFunc(found, func(a, b *object) int { return strings.Compare(a.key, b.key) })
	return found
}

// object is an API object as etcd stores it. It is decoded on first use, because most objects never
// need to be.
type object struct {
	key     string
	stored  []byte
	decoded *unstructured.Unstructured
}

func (o *object) is(prefixes ...string) bool { return hasPrefix(o.key, prefixes...) }

func hasPrefix(key string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(key, p) })
}

// fields returns the decoded object. It is empty if the object is encrypted.
func (o *object) fields() *unstructured.Unstructured {
	if o.decoded == nil {
		o.decoded = &unstructured.Unstructured{}
		if text, err := relocate.JSONOf(o.stored); err != nil || kjson.Unmarshal(text, &o.decoded.Object) != nil {
			o.decoded.Object = nil
		}
	}
	return o.decoded
}

func (o *object) text(path ...string) string {
	value, _, _ := unstructured.NestedString(o.fields().Object, path...)
	return value
}

func (o *object) number(path ...string) int64 {
	value, _, _ := unstructured.NestedInt64(o.fields().Object, path...)
	return value
}

func (o *object) terminating() bool { return o.fields().GetDeletionTimestamp() != nil }

// as returns a typed copy of an object.
func as[T any](o *object) *T {
	typed := new(T)
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(o.fields().Object, typed) // the API server has validated the object
	return typed
}

// edited returns the value to store for an edited copy of o.fields().
func (o *object) edited(fields *unstructured.Unstructured) []byte {
	// Neither call can fail, because fields came from decoding o.
	text, _ := json.Marshal(fields.Object)
	value, _ := relocate.Edited(o.stored, text)
	return value
}

// unsettled describes an object that a controller is about to act on, or returns "" if there is none.
func (s state) unsettled() string {
	for _, o := range s.under(workloads...) {
		waitsForPods := o.is("replicasets/", "statefulsets/") && o.number("status", "replicas") != o.number("spec", "replicas") && !hasCondition(o, "ReplicaFailure") ||
			o.is("daemonsets/") && o.number("status", "currentNumberScheduled") < o.number("status", "desiredNumberScheduled")
		if waitsForPods || o.number("status", "observedGeneration") < o.fields().GetGeneration() {
			return describe(o).name() + " is still being rolled out"
		}
	}
	for _, o := range s.under(namespaces, crds, pods) {
		if o.terminating() && (!o.is(pods) || len(o.fields().GetOwnerReferences()) > 0) {
			return describe(o).name() + " is being deleted"
		}
		if o.text("spec", "nodeName") == "" && o.text("spec", "schedulerName") == corev1.DefaultSchedulerName && !hasCondition(o, string(corev1.PodScheduled)) {
			return describe(o).name() + " is not scheduled yet"
		}
	}
	return ""
}

func hasCondition(o *object, name string) bool {
	type withConditions struct {
		Status struct {
			Conditions []struct {
				Type string `json:"type"`
			} `json:"conditions"`
		} `json:"status"`
	}
	for _, c := range as[withConditions](o).Status.Conditions {
		if c.Type == name {
			return true
		}
	}
	return false
}
