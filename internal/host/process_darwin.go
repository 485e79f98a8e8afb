package host

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"
)

// Boot identifies this boot of the host. A Mac's host name is not unique, and changes with its network.
func Boot() (string, error) {
	if id, err := unix.Sysctl("kern.bootsessionuuid"); err == nil {
		return id, nil
	}
	return os.Hostname() // a sandbox may deny the sysctl
}

// Started is when a process was started.
func Started(pid int) (string, error) {
	process, err := unix.SysctlKinfoProc("kern.proc.pid", pid)
	if err != nil {
		return "", fmt.Errorf("reading the start time of process %d: %w", pid, err)
	}
	at := process.Proc.P_starttime
	return fmt.Sprintf("%d.%06d", at.Sec, at.Usec), nil
}
