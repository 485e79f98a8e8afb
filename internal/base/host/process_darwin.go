package host

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// Boot returns an ID for the current boot. The hostname is only a fallback, because on a Mac it is
// not unique and changes with the network.
func Boot() (string, error) {
	if id, err := unix.Sysctl("kern.bootsessionuuid"); err == nil {
		return id, nil
	}
	return os.Hostname() // a sandbox may deny the sysctl
}

// Started returns the start time of a process.
func Started(pid int) (string, error) {
	process, err := unix.SysctlKinfoProc("kern.proc.pid", pid)
	if err != nil {
		return "", fmt.Errorf("reading the start time of process %d: %w", pid, err)
	}
	at := process.Proc.P_starttime
	return fmt.Sprintf("%d.%06d", at.Sec, at.Usec), nil
}
