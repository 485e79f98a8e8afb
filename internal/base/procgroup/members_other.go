//go:build unix && !linux

package procgroup

import "syscall"

// hasProcesses reports whether a group has a process that this one may signal.
func hasProcesses(id int) bool { return syscall.Kill(-id, 0) == nil }
