package agentapi

import (
	"path"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
)

// PodsDir holds the kubelet's directory for each pod.
const PodsDir = "/var/lib/kubelet/pods"

// EmptyDir returns the directory of an emptyDir volume.
func EmptyDir(pod types.UID, name string) string {
	return path.Join(PodsDir, string(pod), "volumes/kubernetes.io~empty-dir", name)
}

// InitRun names the last init container that has prepared an emptyDir volume.
type InitRun struct {
	Dir string
	// Container has the form RUNTIME://ID.
	Container string
}

// InitRuns returns the runs of a pod's init containers that have succeeded.
func InitRuns(pod *corev1.Pod) []InitRun {
	succeeded := map[string]string{}
	for _, status := range pod.Status.InitContainerStatuses {
		if exit := status.State.Terminated; exit != nil && exit.ExitCode == 0 {
			succeeded[status.Name] = status.ContainerID
		}
	}

	var runs []InitRun
	for _, v := range pod.Spec.Volumes {
		var last string
		for _, c := range pod.Spec.InitContainers {
			if !IsSidecar(c) && CanWrite(c, v.Name) {
				last = c.Name
			}
		}
		if id := succeeded[last]; v.EmptyDir != nil && id != "" {
			runs = append(runs, InitRun{Dir: EmptyDir(pod.UID, v.Name), Container: id})
		}
	}
	return runs
}

// IsSidecar reports whether an init container keeps running beside the main containers.
func IsSidecar(c corev1.Container) bool {
	return c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways
}

// CanWrite reports whether a container has a writable mount of a volume.
func CanWrite(c corev1.Container, volume string) bool {
	return slices.ContainsFunc(c.VolumeMounts, func(m corev1.VolumeMount) bool { return m.Name == volume && !m.ReadOnly })
}
