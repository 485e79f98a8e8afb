package boot

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
)

// kubeletCgroups are the names of the kubelet's root cgroup under the cgroupfs and systemd drivers.
// On cgroup v1, the kubelet always uses cgroupfs.
var kubeletCgroups = []string{"kubelet", "kubelet.slice"}

// FinishCgroups finishes the cgroup setup after systemd has started, and before the container
// runtime and the kubelet start. On cgroup v2 it creates the kubelet's root cgroups with all
// controllers. On v1 it restores the real /proc/cgroups. It is idempotent.
func FinishCgroups(m *Machine) error {
	if m.cgroupVersion() == 2 {
		return finishCgroupV2(m)
	}
	mounts, err := m.mounts()
	if err != nil {
		return err
	}
	if mounted(mounts, "/proc/cgroups") {
		if err := m.Kernel.Unmount(m.path("/proc/cgroups")); err != nil {
			return err
		}
	}
	return os.MkdirAll(m.path(cgroupDir+"/systemd/kubelet"), 0o755)
}

// finishCgroupV2 enables every controller in the root cgroup and the kubelet's cgroups. It must run
// after systemd has moved PID 1 out of the root, because a cgroup that contains processes cannot
// delegate controllers.
func finishCgroupV2(m *Machine) error {
	procs, err := os.ReadFile(m.path(cgroupDir + "/cgroup.procs"))
	if err != nil {
		return fmt.Errorf("reading the root cgroup's processes: %w", err)
	}
	// Ignore processes from other PID namespaces, which are listed as PID 0.
	if slices.ContainsFunc(strings.Fields(string(procs)), func(pid string) bool { return pid != "0" }) {
		return errors.New("cannot enable cgroup controllers: systemd has not moved all processes out of the root cgroup")
	}
	for _, group := range append([]string{""}, kubeletCgroups...) {
		if err := delegateAll(m, cgroupDir+"/"+group); err != nil {
			return fmt.Errorf("delegating cgroup controllers: %w", err)
		}
	}
	return nil
}

func delegateAll(m *Machine, group string) error {
	if err := os.MkdirAll(m.path(group), 0o755); err != nil {
		return err
	}
	have, err := os.ReadFile(m.path(group + "/cgroup.controllers"))
	if err != nil {
		return err
	}
	var enable []string
	for _, controller := range strings.Fields(string(have)) {
		enable = append(enable, "+"+controller)
	}
	return os.WriteFile(m.path(group+"/cgroup.subtree_control"), []byte(strings.Join(enable, " ")), 0o644)
}
