package workload

import (
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// HostPaths returns the node's paths that a pod mounts, including those that it selects with subPath.
func HostPaths(pod *corev1.Pod) []string {
	containers := slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers)
	mounts := xslices.FlatMap(containers, func(c corev1.Container) []corev1.VolumeMount { return c.VolumeMounts })

	var paths []string
	for _, v := range pod.Spec.Volumes {
		if v.HostPath == nil {
			continue
		}
		uses := xslices.Filter(mounts, func(mount corev1.VolumeMount) bool { return mount.Name == v.Name })
		for _, use := range uses {
			paths = append(paths, path.Join(v.HostPath.Path, use.SubPath))
		}
		if len(uses) == 0 { // the kubelet still checks its type
			paths = append(paths, v.HostPath.Path)
		}
	}
	return paths
}

// Resolved follows the symlink from /var/run to /run.
func Resolved(hostPath string) string {
	hostPath = path.Clean(hostPath)
	if cluster.Within(hostPath, "/var/run") {
		return strings.TrimPrefix(hostPath, "/var")
	}
	return hostPath
}

// Reaches reports whether a hostPath is a socket, or any directory above it.
func Reaches(hostPath, socket string) bool {
	return cluster.Within(socket, strings.TrimSuffix(Resolved(hostPath), "/"))
}

func runtimeSockets() []string {
	return xslices.Distinct(xslices.FlatMap(cri.All(), func(r cri.Runtime) []string { return r.MountableSockets }))
}

// mountedSocket returns the fields Socket and reachesRuntime of a behavior, given the sockets that work.
func mountedSocket(pod *corev1.Pod, working []string) (socket string, reachesRuntime bool) {
	for _, hostPath := range HostPaths(pod) {
		found, isReached := xslices.Find(working, func(socket string) bool { return Reaches(hostPath, socket) })
		if !isReached {
			continue
		}
		reachesRuntime = true
		if slices.ContainsFunc(cri.All(), func(r cri.Runtime) bool { return r.Owns(Resolved(hostPath)) }) {
			return found, true
		}
	}
	return "", reachesRuntime
}
