package boot

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
)

// kubeletDefaults is the file for extra kubelet flags. The file works with all Kubernetes versions
// and survives "kubeadm upgrade".
const kubeletDefaults = "/etc/default/kubelet"

var cgroupDrivers = map[int]string{1: "cgroupfs", 2: "systemd"}

func (m *Machine) inPod() bool { return m.exists(nodespec.PodFile) }

// configureKubeletInPod applies to nodes that run as pods. It sets the kubelet flags that depend on
// the host node, which is unknown until the pod is scheduled.
func configureKubeletInPod(_ context.Context, m *Machine) error {
	var pod nodespec.Pod
	var all unix.Sysinfo_t
	if err := errors.Join(files.ReadJSON(m.path(nodespec.PodFile), &pod), unix.Sysinfo(&all)); err != nil {
		return err
	}
	flags := "--runtime-cgroups=/runtime.slice --cgroup-driver=" + cgroupDrivers[m.cgroupVersion()]
	if rest := beyondLimits(pod, runtime.NumCPU(), int64(all.Totalram)); rest != "" {
		flags += " --system-reserved=" + rest
	}
	return m.writeChanged(kubeletDefaults, "KUBELET_EXTRA_ARGS="+flags+"\n", 0o644)
}

// beyondLimits returns a value for the kubelet's --system-reserved flag. The value reserves the
// part of the host node's CPU and memory that exceeds the pod's limits.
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
