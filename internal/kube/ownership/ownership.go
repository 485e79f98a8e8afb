// Package ownership defines the user's objects: all that neither kluster nor kubeadm installed. The
// namespace does not matter, and neither does the tool that the user installs with.
package ownership

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// FieldManager marks the objects that kluster applies on the server, such as those of add-ons.
const FieldManager = "kluster"

const managedByLabel = "app.kubernetes.io/managed-by"

// Labels returns the labels that mark a pod that kluster creates itself, such as a probe.
func Labels() map[string]string { return map[string]string{managedByLabel: FieldManager} }

// IsUsers reports whether an object is the user's. A pod with a controller has no mark: pass its
// Deployment, DaemonSet or other top-level controller instead.
func IsUsers(o metav1.Object) bool {
	isMarked := o.GetLabels()[managedByLabel] == FieldManager
	return !isMarked && !IsControlPlane(o) && !slices.ContainsFunc(o.GetManagedFields(), isInstaller)
}

// isInstaller reports whether kluster or kubeadm wrote an object's manifest. Their entry outlasts edits,
// upgrades and restores. kluster also patches the user's objects, but never applies them.
func isInstaller(entry metav1.ManagedFieldsEntry) bool {
	isApplied := entry.Operation == metav1.ManagedFieldsOperationApply
	return entry.Manager == "kubeadm" || entry.Manager == FieldManager && isApplied
}

var controlPlane = []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"}

// IsControlPlane reports whether an object is one of kubeadm's static pods.
func IsControlPlane(o metav1.Object) bool {
	isStatic := o.GetAnnotations()[corev1.MirrorPodAnnotationKey] != ""
	return isStatic && slices.Contains(controlPlane, o.GetLabels()["component"])
}
