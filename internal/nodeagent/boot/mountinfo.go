package boot

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// mountPoint is one line of /proc/self/mountinfo.
type mountPoint struct {
	Root, Target string
	Options      []string
	FSType       string
}

// mounts returns the mount table, oldest mount first.
func (m *Machine) mounts() ([]mountPoint, error) {
	data, err := os.ReadFile(m.path("/proc/self/mountinfo"))
	if err != nil {
		return nil, fmt.Errorf("reading the mount table: %w", err)
	}
	return parseMountInfo(string(data)), nil
}

// parseMountInfo parses a mountinfo file, skipping malformed lines.
func parseMountInfo(text string) []mountPoint {
	var mounts []mountPoint
	for line := range strings.Lines(text) {
		left, right, ok := strings.Cut(strings.TrimSpace(line), " - ")
		fields, tail := strings.Fields(left), strings.Fields(right)
		if !ok || len(fields) < 6 || len(tail) < 1 {
			continue
		}
		mounts = append(mounts, mountPoint{
			Root: unescape(fields[3]), Target: unescape(fields[4]),
			Options: strings.Split(fields[5], ","), FSType: tail[0],
		})
	}
	return mounts
}

// unescape undoes the octal escapes of the mount table.
var unescape = strings.NewReplacer(`\040`, " ", `\011`, "\t", `\012`, "\n", `\134`, `\`, `\043`, "#").Replace

// below reports whether the mount is at dir or inside it.
func (mp mountPoint) below(dir string) bool {
	return within(mp.Target, path.Clean(dir))
}

var mountFlags = map[string]uintptr{
	"ro": unix.MS_RDONLY, "nosuid": unix.MS_NOSUID, "nodev": unix.MS_NODEV, "noexec": unix.MS_NOEXEC,
	"noatime": unix.MS_NOATIME, "nodiratime": unix.MS_NODIRATIME, "relatime": unix.MS_RELATIME,
}

// flags returns the per-mount options as mount(2) flags. A remount clears any flag that it omits,
// which is not permitted in a user namespace.
func (mp mountPoint) flags() uintptr {
	var flags uintptr
	for _, option := range mp.Options {
		flags |= mountFlags[option]
	}
	return flags
}

// mounted reports whether something is mounted exactly at target.
func mounted(mounts []mountPoint, target string) bool {
	return slices.ContainsFunc(mounts, func(mp mountPoint) bool { return mp.Target == target })
}
