package boot

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// mounts returns the mount table, oldest mount first.
func (m *Machine) mounts() ([]*mountinfo.Info, error) {
	file, err := os.Open(m.path("/proc/self/mountinfo"))
	if err != nil {
		return nil, fmt.Errorf("reading the mount table: %w", err)
	}
	defer file.Close()
	return mountinfo.GetMountsFromReader(file, nil)
}

var mountFlags = map[string]uintptr{
	"ro": unix.MS_RDONLY, "nosuid": unix.MS_NOSUID, "nodev": unix.MS_NODEV, "noexec": unix.MS_NOEXEC,
	"noatime": unix.MS_NOATIME, "nodiratime": unix.MS_NODIRATIME, "relatime": unix.MS_RELATIME,
}

// flagsOf returns the per-mount options as mount(2) flags. A remount must repeat these flags.
// Omitting a flag clears it, which is not permitted in a user namespace.
func flagsOf(mp *mountinfo.Info) uintptr {
	var flags uintptr
	for option := range strings.SplitSeq(mp.Options, ",") {
		flags |= mountFlags[option]
	}
	return flags
}

// mounted reports whether something is mounted exactly at target.
func mounted(mounts []*mountinfo.Info, target string) bool {
	return slices.ContainsFunc(mounts, func(mp *mountinfo.Info) bool { return mp.Mountpoint == target })
}
