package podagent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const cgroupDir = "/sys/fs/cgroup"

// ownCgroups creates a cgroup namespace, which privileged containers lack by default. Otherwise the
// kubelet inside this pod would see the pod's own cgroup and kill it as an orphan.
func ownCgroups() error {
	if err := unix.Unshare(unix.CLONE_NEWCGROUP); err != nil {
		return err
	}
	if !files.Exists(cgroupDir + "/cgroup.controllers") {
		return nil // cgroup v1 mounts are already scoped to the container
	}
	if err := unix.Unmount(cgroupDir, unix.MNT_DETACH); err != nil {
		return fmt.Errorf("unmounting the host's cgroups: %w", err)
	}
	if err := unix.Mount("cgroup2", cgroupDir, "cgroup2", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, ""); err != nil {
		return fmt.Errorf("mounting the pod's cgroups: %w", err)
	}
	return leaveRootCgroup()
}

// leaveRootCgroup moves all processes from the root cgroup to init.scope, because systemd needs an
// empty root to delegate controllers. It then enables a controller, which makes the kernel keep the
// root empty. Later "kubectl exec" processes join PID 1's cgroup instead.
func leaveRootCgroup() error {
	const scope = cgroupDir + "/init.scope"
	if err := os.MkdirAll(scope, 0o755); err != nil {
		return err
	}

	return wait.Backoff{Tries: 100, First: pollInterval}.Retry(context.Background(), func() error {
		for _, pid := range words(cgroupDir + "/cgroup.procs") {
			_ = os.WriteFile(scope+"/cgroup.procs", []byte(pid), 0) // the process may have exited
		}
		err := os.WriteFile(cgroupDir+"/cgroup.subtree_control", []byte("+memory"), 0)
		if errors.Is(err, unix.EBUSY) { // a "kubectl exec" process just entered the root cgroup
			return err
		}
		return wait.Permanent(err)
	})
}

// joinCgroups enters the cgroup namespace that PID 1 created. "kubectl exec" starts outside it.
func joinCgroups() error {
	ns, err := os.Open("/proc/1/ns/cgroup")
	if err != nil {
		return err
	}
	defer ns.Close()
	return unix.Setns(int(ns.Fd()), unix.CLONE_NEWCGROUP)
}

func printUsage(w io.Writer) error {
	_, err := w.Write(encode.JSON(usageOf("/")))
	return err
}

// usageOf returns the resource usage under root. It reads both cgroup v1 and v2 files; missing ones
// count as zero.
func usageOf(root string) nodespec.PodUse {
	read := func(file, key string) int64 { return number(filepath.Join(root, cgroupDir, file), key) }
	all := number(filepath.Join(root, "/proc/meminfo"), "MemTotal:") << 10
	return nodespec.PodUse{
		CPU: time.Duration(read("cpu.stat", "usage_usec")*1000 + read("cpuacct/cpuacct.usage", "")),
		Memory: read("memory.current", "") - read("memory.stat", "inactive_file") +
			read("memory/memory.usage_in_bytes", "") - read("memory/memory.stat", "total_inactive_file"),
		MemoryLimit: min(all, cmp.Or(read("memory.max", ""), read("memory/memory.limit_in_bytes", ""), all)),
	}
}

// number returns the integer that follows key in a file. If key is empty, it returns the file's
// first integer. It returns 0 if no integer is found.
func number(file, key string) int64 {
	all := append([]string{""}, words(file)...)
	i := slices.Index(all[:len(all)-1], key)
	if i < 0 {
		return 0
	}
	n, _ := strconv.ParseInt(all[i+1], 10, 64)
	return n
}

// words returns a file's whitespace-separated fields, or none if it cannot be read.
func words(file string) []string {
	text, _ := os.ReadFile(file)
	return strings.Fields(string(text))
}
