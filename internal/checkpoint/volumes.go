package checkpoint

import (
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// provisionerNamespaces are where the provisioners of kluster's local volumes run.
var provisionerNamespaces = []string{"local-path-storage", "csi-local"}

// deletedVolumes holds the checkpoint's volumes that a provisioner may have started to delete. It maps
// the name of each volume to its claim, as NAMESPACE/NAME.
type deletedVolumes map[string]string

func (b *baseline) deletedVolumes(live state) deletedVolumes {
	if live == nil {
		return nil
	}
	gone := func(key string) bool { return isGone(difference{saved: b.state[key], live: live[key]}) }
	all := deletedVolumes{}
	for _, v := range b.under(volumes) {
		namespace := v.text("spec", "claimRef", "namespace")
		claim := namespace + "/" + v.text("spec", "claimRef", "name")
		if v.text("spec", "persistentVolumeReclaimPolicy") == string(corev1.PersistentVolumeReclaimDelete) && (gone(claims+claim) || gone(namespaces+namespace)) {
			all[v.fields().GetName()] = claim
		}
	}
	return all
}

// hasDir reports whether dir holds the data of a deleted volume. Some of its files may be missing.
func (d deletedVolumes) hasDir(dir string) bool {
	name, _, _ := strings.Cut(path.Base(dir), "_")
	return d[name] != ""
}

// affects reports whether a pod must restart, because it uses a deleted volume or is a provisioner.
// A provisioner that kept running would retry the deletion after the volume is restored.
func (d deletedVolumes) affects(pod *corev1.Pod) bool {
	for _, claim := range d {
		uses := func(v corev1.Volume) bool { return pod.Namespace+"/"+claimOf(pod, v) == claim }
		if slices.Contains(provisionerNamespaces, pod.Namespace) || slices.ContainsFunc(pod.Spec.Volumes, uses) {
			return true
		}
	}
	return false
}

func usesClaim(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return claimOf(pod, v) != "" })
}

// claimOf returns the name of the claim behind a pod's volume, or "" if there is none.
func claimOf(pod *corev1.Pod, v corev1.Volume) string {
	switch {
	case v.PersistentVolumeClaim != nil:
		return v.PersistentVolumeClaim.ClaimName
	case v.Ephemeral != nil:
		return pod.Name + "-" + v.Name
	}
	return ""
}
