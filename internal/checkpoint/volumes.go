package checkpoint

import (
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// isProvisioner reports whether a pod provisions kluster's local volumes.
func isProvisioner(pod *corev1.Pod) bool {
	return pod.Namespace == "local-path-storage" || pod.Namespace == "csi-local"
}

// volumeOf returns the name of the PersistentVolume whose data is in dir.
func volumeOf(dir string) string {
	name, _, _ := strings.Cut(path.Base(dir), "_")
	return name
}

// claimKey returns the etcd key of the PVC that a PersistentVolume is bound to.
func claimKey(volume *object) string {
	return claims + volume.text("spec", "claimRef", "namespace") + "/" + volume.text("spec", "claimRef", "name")
}

// deletedVolumes returns the checkpoint's volumes whose data a provisioner may be deleting.
func (r *reset) deletedVolumes(live state) (names []string) {
	gone := func(key string) bool { return live != nil && isGone(difference{saved: r.state[key], live: live[key]}) }
	for _, dir := range xslices.FlatMap(r.from.Nodes, func(n Node) []string { return n.Volumes }) {
		v := r.state[volumes+volumeOf(dir)]
		if v != nil && v.text("spec", "persistentVolumeReclaimPolicy") == string(corev1.PersistentVolumeReclaimDelete) &&
			(gone(claimKey(v)) || gone(namespaces+v.text("spec", "claimRef", "namespace"))) {
			names = append(names, volumeOf(dir))
		}
	}
	return names
}

// claimsOf returns the etcd keys of the PVCs whose volumes will be restored.
func (b *baseline) claimsOf(restores map[string]cleanup) (keys []string) {
	for _, c := range restores {
		for _, dir := range c.restore {
			if v := b.state[volumes+volumeOf(dir)]; v != nil {
				keys = append(keys, claimKey(v))
			}
		}
	}
	return keys
}

func usesAny(pod *corev1.Pod, claimKeys []string) bool {
	return slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool {
		return slices.Contains(claimKeys, claims+pod.Namespace+"/"+claimOf(pod, v))
	})
}

func usesClaim(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return claimOf(pod, v) != "" })
}

// claimOf returns the name of the PVC that a pod's volume uses, or "" if there is none.
func claimOf(pod *corev1.Pod, v corev1.Volume) string {
	switch {
	case v.PersistentVolumeClaim != nil:
		return v.PersistentVolumeClaim.ClaimName
	case v.Ephemeral != nil:
		return pod.Name + "-" + v.Name
	}
	return ""
}
