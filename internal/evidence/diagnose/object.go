package diagnose

import (
	"cmp"
	"path"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/ownership"
	"github.com/kluster-project/kluster/internal/spec/history"
)

// Object is what matters of an API object.
type Object struct {
	Kind, Namespace, Name string
	UID                   types.UID
	// Deleted is when the deletion began, and Gone is when it ended. Each may be zero.
	Created, Deleted, Gone time.Time
	Finalizers             []string
	// Controller is the kind of the object's controller, or "".
	Controller string
	File       string

	// isSystem is set if kluster or kubeadm installed the object.
	isSystem bool

	// complaint is what the object's status has said is wrong since complainsSince.
	complaint      string
	complainsSince time.Time
	references     []reference
	// service is set for a Service, and podLabels for an object with a pod template.
	service   *corev1.ServiceSpec
	podLabels map[string]string
}

// ObjectOf describes an object that an exported file shows.
func ObjectOf(o *unstructured.Unstructured, file string) Object {
	object := Object{
		Kind: o.GetKind(), Namespace: o.GetNamespace(), Name: o.GetName(), UID: o.GetUID(), File: file,
		Created: o.GetCreationTimestamp().Time, Deleted: history.DeletionRequested(o), Finalizers: o.GetFinalizers(),
	}
	if owner := metav1.GetControllerOf(o); owner != nil {
		object.Controller = owner.Kind
	}
	object.isSystem = !ownership.IsUsers(o)
	object.complaint, object.complainsSince = complaintOf(o)
	object.references, object.service = referencesOf(o), serviceOf(o)
	object.podLabels, _, _ = unstructured.NestedStringMap(o.Object, "spec", "template", "metadata", "labels")
	return object
}

func (o Object) String() string { return o.Kind + " " + path.Join(o.Namespace, o.Name) }

// cause returns a cause whose text continues the object's name.
func (o Object) cause(kind Kind, problem string) Cause {
	c := Cause{Kind: kind, Object: o.Namespace + "/" + o.Name, Place: placeOf(o.File, o.Namespace, o.Name)}
	c.Text = o.String() + " " + problem
	if !o.Gone.IsZero() {
		c.Text = "before its deletion, " + c.Text
	}
	return c
}

// hasLasted reports whether an object has been in a state for long, during the test and before its deletion.
func (o Object) hasLasted(v *view, since time.Time) bool {
	end := cmp.Or(o.Deleted, v.Now)
	return !end.Before(v.from) && end.Sub(since) >= longWait
}

// ownFinalizers omits Kubernetes' finalizers. They wait for other objects, which are the cause.
func (o Object) ownFinalizers() []string {
	return xslices.Filter(o.Finalizers, func(name string) bool {
		return !containsAny(name, "kubernetes.io/", "foregroundDeletion", "orphan")
	})
}

// isHeldUp reports whether a finalizer has delayed an object's deletion.
func (o Object) isHeldUp(now time.Time) bool {
	if o.Deleted.IsZero() || len(o.ownFinalizers()) == 0 {
		return false
	}
	if o.Gone.IsZero() {
		return now.Sub(o.Deleted) >= longWait
	}
	return o.Gone.Sub(o.Deleted) >= veryLongWait
}

// placeOf returns where an exported YAML list shows an object.
func placeOf(file, namespace, name string) Place {
	find := "name: " + name + "\n"
	if namespace != "" {
		find += "    namespace: " + namespace + "\n"
	}
	return Place{File: file, Find: find}
}
