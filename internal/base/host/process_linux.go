package host

import (
	"bytes"
	"fmt"
	"os"
	"strings"
)

// Boot returns an ID for the current boot.
func Boot() (string, error) {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return "", fmt.Errorf("reading the boot ID: %w", err)
	}
	return strings.TrimSpace(string(id)), nil
}

// PIDNamespace returns an ID for this process's PID namespace.
func PIDNamespace() (string, error) {
	ns, err := os.Readlink("/proc/self/ns/pid")
	if err != nil {
		return "", fmt.Errorf("reading the PID namespace: %w", err)
	}
	return ns, nil
}

// Started returns the start time of a process in clock ticks since boot (field 22 of
// /proc/PID/stat). PIDs are reused, but a PID and a start time together are unique. For a zombie,
// the error wraps os.ErrProcessDone.
func Started(pid int) (string, error) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return "", fmt.Errorf("reading the start time of process %d: %w", pid, err)
	}
	// The second field is the command in parentheses and may contain any character.
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if len(fields) < 20 {
		return "", fmt.Errorf("reading the start time of process %d: unexpected stat format", pid)
	}
	if state := fields[0]; state == "Z" || state == "X" {
		return "", fmt.Errorf("reading the start time of process %d: %w", pid, os.ErrProcessDone)
	}
	return fields[19], nil
}
