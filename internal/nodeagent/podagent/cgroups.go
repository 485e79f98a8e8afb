package podagent

import (
	"cmp"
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

	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/nodespec"
)

const cgroupDir = "/sys/fs/cgroup"

// ownCgroups makes the cgroup namespace that privileged containers do not get. Without it the
// node's kubelet finds the cgroup of the node's own pod, takes it for an orphan and kills it.
func ownCgroups() error {
	if err := unix.Unshare(unix.CLONE_NEWCGROUP); err != nil {
		return err
	}
	if !exists(cgroupDir + "/cgroup.controllers") {
		return nil // the mounts of cgroup v1 show the container's part already
	}
	if err := unix.Unmount(cgroupDir, unix.MNT_DETACH); err != nil {
		return fmt.Errorf("unmounting the host's cgroups: %w", err)
	}
	if err := unix.Mount("cgroup2", cgroupDir, "cgroup2", unix.MS_NOSUID|unix.MS_NODEV|unix.MS_NOEXEC, ""); err != nil {
		return fmt.Errorf("mounting the pod's cgroups: %w", err)
	}
	return leaveRootCgroup()
}

// leaveRootCgroup moves all processes to where systemd wants itself, and closes the root cgroup
// by delegating a controller. A command that began there later would keep systemd from
// delegating any; now runtimes put it beside the first process.
func leaveRootCgroup() (err error) {
	const scope, tries = cgroupDir + "/init.scope", 100
	if err := os.MkdirAll(scope, 0o755); err != nil {
		return err
	}
	for range tries {
		for _, pid := range words(cgroupDir + "/cgroup.procs") {
			_ = os.WriteFile(scope+"/cgroup.procs", []byte(pid), 0) // it may have ended
		}
		if err = os.WriteFile(cgroupDir+"/cgroup.subtree_control", []byte("+memory"), 0); !errors.Is(err, unix.EBUSY) {
			break
		}
		time.Sleep(look) // a command is just being started
	}
	return err
}

// joinCgroups enters the cgroup namespace of the first process, of which the runtime does not know.
func joinCgroups() error {
	ns, err := os.Open("/proc/1/ns/cgroup")
	if err != nil {
		return err
	}
	defer ns.Close()
	return unix.Setns(int(ns.Fd()), unix.CLONE_NEWCGROUP)
}

func printUse(w io.Writer) error {
	_, err := w.Write(encode.JSON(useOf("/")))
	return err
}

// useOf reads the files of both versions of cgroups below root; those of one are there.
func useOf(root string) nodespec.PodUse {
	read := func(file, key string) int64 { return number(filepath.Join(root, cgroupDir, file), key) }
	all := number(filepath.Join(root, "/proc/meminfo"), "MemTotal:") << 10
	return nodespec.PodUse{
		CPU: time.Duration(read("cpu.stat", "usage_usec")*1000 + read("cpuacct/cpuacct.usage", "")),
		Memory: read("memory.current", "") - read("memory.stat", "inactive_file") +
			read("memory/memory.usage_in_bytes", "") - read("memory/memory.stat", "total_inactive_file"),
		MemoryLimit: min(all, cmp.Or(read("memory.max", ""), read("memory/memory.limit_in_bytes", ""), all)),
	}
}

// number is the one after key in a file, or without a key the first; 0 if there is none.
func number(file, key string) int64 {
	all := append([]string{""}, words(file)...)
	i := slices.Index(all[:len(all)-1], key)
	if i < 0 {
		return 0
	}
	n, _ := strconv.ParseInt(all[i+1], 10, 64)
	return n
}

// words are those of a file; none if it cannot be read.
func words(file string) []string {
	text, _ := os.ReadFile(file)
	return strings.Fields(string(text))
}
