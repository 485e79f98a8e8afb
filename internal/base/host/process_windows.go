package host

import (
	"fmt"
	"os"
	"strconv"

	"golang.org/x/sys/windows"
)

// Boot returns the hostname in place of a boot ID. On Windows, a PID and a start time already
// identify a process across reboots.
func Boot() (string, error) { return os.Hostname() }

// Started returns the start time of a process. If the process has exited, the error wraps
// os.ErrProcessDone.
func Started(pid int) (string, error) {
	process, err := windows.OpenProcess(windows.PROCESS_QUERY_LIMITED_INFORMATION, false, uint32(pid))
	if err != nil {
		return "", fmt.Errorf("reading the start time of process %d: %w", pid, err)
	}
	defer windows.CloseHandle(process) //nolint:errcheck // read-only handle
	var started, ended, kernel, user windows.Filetime
	if err := windows.GetProcessTimes(process, &started, &ended, &kernel, &user); err != nil {
		return "", fmt.Errorf("reading the start time of process %d: %w", pid, err)
	}
	if ended.HighDateTime != 0 {
		return "", fmt.Errorf("reading the start time of process %d: %w", pid, os.ErrProcessDone)
	}
	return strconv.FormatInt(started.Nanoseconds(), 10), nil
}
