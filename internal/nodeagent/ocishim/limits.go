package ocishim

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// NodeLimits detects this node's Limits.
func NodeLimits() Limits {
	return Limits{
		NoSysResource: !mayLowerOOMScore(),
		NoHugetlb:     !HasHugetlb(""),
		Capability:    ownCapabilities(),
		Rlimit:        hardLimit,
	}
}

// mayLowerOOMScore tries to lower this process's oom_score_adj, restores it, and reports whether
// that worked. Lowering fails without CAP_SYS_RESOURCE or in a user namespace.
func mayLowerOOMScore() bool {
	const file = "/proc/self/oom_score_adj"
	before, err := os.ReadFile(file)
	if err != nil {
		return false
	}
	if err := os.WriteFile(file, []byte("-999"), 0); err != nil {
		return false
	}
	return os.WriteFile(file, before, 0) == nil
}

// HasHugetlb reports whether the hugetlb controller is available, on cgroup v1 or v2. It reads
// files under root ("" on a node).
func HasHugetlb(root string) bool {
	if controllers, err := os.ReadFile(filepath.Join("/", root, "/sys/fs/cgroup/cgroup.controllers")); err == nil {
		return slices.Contains(strings.Fields(string(controllers)), "hugetlb")
	}
	// Check for a file, because systemd creates the directory even if the mount fails.
	_, err := os.Stat(filepath.Join("/", root, "/sys/fs/cgroup/hugetlb/cgroup.procs"))
	return err == nil
}

var rlimits = map[string]int{
	"RLIMIT_AS": unix.RLIMIT_AS, "RLIMIT_CORE": unix.RLIMIT_CORE, "RLIMIT_CPU": unix.RLIMIT_CPU,
	"RLIMIT_DATA": unix.RLIMIT_DATA, "RLIMIT_FSIZE": unix.RLIMIT_FSIZE, "RLIMIT_LOCKS": unix.RLIMIT_LOCKS,
	"RLIMIT_MEMLOCK": unix.RLIMIT_MEMLOCK, "RLIMIT_MSGQUEUE": unix.RLIMIT_MSGQUEUE, "RLIMIT_NICE": unix.RLIMIT_NICE,
	"RLIMIT_NOFILE": unix.RLIMIT_NOFILE, "RLIMIT_NPROC": unix.RLIMIT_NPROC, "RLIMIT_RSS": unix.RLIMIT_RSS,
	"RLIMIT_RTPRIO": unix.RLIMIT_RTPRIO, "RLIMIT_RTTIME": unix.RLIMIT_RTTIME,
	"RLIMIT_SIGPENDING": unix.RLIMIT_SIGPENDING, "RLIMIT_STACK": unix.RLIMIT_STACK,
}

func hardLimit(name string) (uint64, bool) {
	id, known := rlimits[name]
	var limit unix.Rlimit
	if !known || unix.Getrlimit(id, &limit) != nil {
		return 0, false
	}
	return limit.Max, true
}
