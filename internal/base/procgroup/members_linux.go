package procgroup

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// hasProcesses reports whether a group has a process that this one may signal. Zombies do not count,
// because the first process of a container often does not reap them.
func hasProcesses(id int) bool {
	if syscall.Kill(-id, 0) != nil {
		return false
	}
	files, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is valid
	for _, file := range files {
		stat, _ := os.ReadFile(file) // the process may have exited
		// After the command in parentheses come the state, the parent and the group.
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
		if len(fields) > 2 && fields[0] != "Z" && fields[2] == strconv.Itoa(id) {
			return true
		}
	}
	return false
}
