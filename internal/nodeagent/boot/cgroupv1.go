package boot

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/nodeagent/files"
)

// cgroupVersion returns 1 or 2.
func (m *Machine) cgroupVersion() int {
	if m.exists(cgroupDir + "/cgroup.controllers") {
		return 2
	}
	return 1
}

func (m *Machine) cgroupV1() bool { return m.cgroupVersion() == 1 }

// ownCgroup returns this process's cgroup in the cpu controller, which is "/" in a private cgroup
// namespace.
func ownCgroup(m *Machine) string {
	for line := range strings.Lines(m.readOrEmpty("/proc/self/cgroup")) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) == 3 && slices.Contains(strings.Split(fields[1], ","), "cpu") {
			return fields[2]
		}
	}
	return "/"
}

func sharesCgroupNamespace(m *Machine) bool { return m.cgroupV1() && ownCgroup(m) != "/" }

// controllers returns the mount points of the cgroup v1 controllers.
func controllers(m *Machine) ([]*mountinfo.Info, error) {
	mounts, err := m.mounts()
	return slices.DeleteFunc(mounts, func(mp *mountinfo.Info) bool {
		return mp.FSType != "cgroup" || path.Dir(mp.Mountpoint) != cgroupDir
	}), err
}

// scopeCgroups fixes up a node that has no cgroup namespace. It unmounts controllers that expose
// the host's root cgroup. In each remaining controller, it bind-mounts the node's cgroup at the
// path listed in /proc/PID/cgroup, so that the layout matches a real machine.
func scopeCgroups(_ context.Context, m *Machine) error {
	m.Log.Warn("the node has no cgroup namespace; use cgroup v2, or cgroup v1 with private cgroup namespaces")
	controllers, err := controllers(m)
	if err != nil {
		return err
	}
	own := ownCgroup(m)
	var problems []error
	for _, mp := range controllers {
		if !strings.Contains(mp.Root, own) {
			problems = append(problems, dropMount(m, mp.Mountpoint))
			continue
		}
		inner := mp.Mountpoint + mp.Root
		if err := os.MkdirAll(m.path(inner), 0o755); err != nil {
			problems = append(problems, fmt.Errorf("creating cgroup %s: %w", inner, err))
			continue
		}
		problems = append(problems, m.bind(mp.Mountpoint, inner, false))
	}
	return errors.Join(problems...)
}

// dropMount unmounts target and removes the directory, if target is a mount point.
func dropMount(m *Machine, target string) error {
	if mounts, err := m.mounts(); err != nil || !mounted(mounts, target) {
		return err
	}
	if err := m.Kernel.Unmount(m.path(target)); err != nil {
		return err
	}
	return files.Remove(m.path(target))
}

func dropUnified(_ context.Context, m *Machine) error { return dropMount(m, cgroupDir+"/unified") }

// fakeCgroups is a filtered copy of /proc/cgroups that is mounted over the original.
const fakeCgroups = "/etc/kluster/proc-cgroups"

// hideControllers keeps systemd from mounting some cgroup controllers by hiding them from
// /proc/cgroups during boot. It always unmounts and hides "misc". If the node shares the host's
// cgroup namespace, it also hides controllers that are not mounted yet, to protect the host.
func hideControllers(_ context.Context, m *Machine) error {
	misc, shared := cgroupDir+"/misc", sharesCgroupNamespace(m)
	if !shared && !m.exists(misc) {
		return nil
	}
	if err := dropMount(m, misc); err != nil {
		return err
	}
	table, err := os.ReadFile(m.path("/proc/cgroups"))
	if err != nil {
		return fmt.Errorf("listing cgroup controllers: %w", err)
	}
	lines := slices.DeleteFunc(slices.Collect(strings.Lines(string(table))), func(line string) bool {
		name, _, _ := strings.Cut(line, "\t")
		return name == "misc" || shared && !strings.HasPrefix(name, "#") && !m.exists(cgroupDir+"/"+name+"/cgroup.procs")
	})
	if err := m.write(fakeCgroups, strings.Join(lines, ""), 0o644); err != nil {
		return err
	}
	return m.bind(fakeCgroups, "/proc/cgroups", false)
}

// createKubeletCgroup creates the kubelet's root cgroup in every controller. The cgroup is
// bind-mounted onto itself, so that systemd cannot remove it while it is empty. Do not mount a
// second cgroup this way: gVisor cannot handle that.
func createKubeletCgroup(_ context.Context, m *Machine) error {
	if err := m.Kernel.Mount("", m.path(cgroupDir), "", unix.MS_PRIVATE|unix.MS_REC, ""); err != nil {
		return err
	}
	controllers, err := controllers(m)
	if err != nil {
		return err
	}
	if len(controllers) == 0 {
		return errors.New("no cgroup v1 controller is mounted under " + cgroupDir)
	}
	for _, mp := range controllers {
		if err := createCgroup(m, mp.Mountpoint, "kubelet"); err != nil {
			return err
		}
	}
	return nil
}

func createCgroup(m *Machine, controller, name string) error {
	dir := controller + "/" + name
	if err := os.MkdirAll(m.path(dir), 0o755); err != nil {
		return fmt.Errorf("creating cgroup %s: %w", dir, err)
	}
	for _, file := range []string{"cpuset.cpus", "cpuset.mems"} {
		if err := copyCgroupFile(m, controller+"/"+file, dir+"/"+file); err != nil {
			return err
		}
	}
	return m.bind(dir, dir, false)
}

// copyCgroupFile copies a cpuset file from a parent cgroup to its child. Otherwise the child's
// cpuset is empty, and adding a process to it fails with "no space left on device".
func copyCgroupFile(m *Machine, from, to string) error {
	value, err := os.ReadFile(m.path(from))
	if os.IsNotExist(err) {
		return nil
	}
	if err != nil {
		return err
	}
	return os.WriteFile(m.path(to), value, 0o644)
}
