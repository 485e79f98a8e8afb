package nodespec

import (
	"fmt"
	"io/fs"
	"strconv"
	"strings"
)

// InotifyLimit is a sysctl that all nodes on a kernel share. If it is below its minimum, the kubelet and
// systemd fail with "too many open files" once a few nodes are running.
type InotifyLimit struct {
	// Name is the file's name in /proc/sys/fs/inotify.
	Name                 string
	Minimum, Recommended int64
}

// These are the inotify limits.
var (
	InotifyInstances = InotifyLimit{"max_user_instances", 512, 8192}
	InotifyWatches   = InotifyLimit{"max_user_watches", 65536, 524288}
	InotifyLimits    = []InotifyLimit{InotifyInstances, InotifyWatches}
)

// Sysctl returns the limit's full name.
func (l InotifyLimit) Sysctl() string { return "fs.inotify." + l.Name }

// Setting returns the argument of "sysctl -w" that raises the limit.
func (l InotifyLimit) Setting() string { return fmt.Sprintf("%s=%d", l.Sysctl(), l.Recommended) }

// File returns the limit's path, relative to the root directory.
func (l InotifyLimit) File() string { return "proc/sys/fs/inotify/" + l.Name }

// Read returns the limit's current value.
func (l InotifyLimit) Read(root fs.FS) (int64, error) {
	text, err := fs.ReadFile(root, l.File())
	if err != nil {
		return 0, fmt.Errorf("reading %s: %w", l.Sysctl(), err)
	}
	n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	if err != nil {
		return 0, fmt.Errorf("reading %s: %w", l.Sysctl(), err)
	}
	return n, nil
}
