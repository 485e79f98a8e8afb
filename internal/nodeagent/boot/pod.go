package boot

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// kubeletDefaults is the file for extra kubelet flags. The file works with all Kubernetes versions
// and survives "kubeadm upgrade".
const kubeletDefaults = "/etc/default/kubelet"

func (m *Machine) inPod() bool { return m.exists(nodespec.PodFile) }

// configureKubeletInPod sets the kubelet's cgroup and resource flags on a node that runs as a pod.
// The flags depend on the machine that the pod is scheduled to, so they are only known at boot.
func configureKubeletInPod(_ context.Context, m *Machine) error {
	var pod nodespec.Pod
	var all unix.Sysinfo_t
	if err := errors.Join(files.ReadJSON(m.path(nodespec.PodFile), &pod), unix.Sysinfo(&all)); err != nil {
		return err
	}
	flags := "--runtime-cgroups=/runtime.slice --cgroup-driver=" + m.cgroupDriver()
	if rest := beyondLimits(pod, runtime.NumCPU(), int64(all.Totalram)); rest != "" {
		flags += " --system-reserved=" + rest
	}
	return m.writeChanged(kubeletDefaults, "KUBELET_EXTRA_ARGS="+flags+"\n", 0o644)
}

// beyondLimits returns the kubelet's --system-reserved value: the machine's CPU and memory minus
// the pod's limits. This keeps the node's allocatable resources within those limits.
func beyondLimits(pod nodespec.Pod, cpus int, memory int64) string {
	var rest []string
	if pod.CPUs > 0 && pod.CPUs < float64(cpus) {
		rest = append(rest, fmt.Sprintf("cpu=%.0fm", (float64(cpus)-pod.CPUs)*1000))
	}
	if pod.Memory > 0 && pod.Memory < memory {
		rest = append(rest, fmt.Sprintf("memory=%d", memory-pod.Memory))
	}
	return strings.Join(rest, ",")
}
