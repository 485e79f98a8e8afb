// Package host hides the differences between Linux, macOS and Windows, so that the rest of kluster
// needs no OS-specific files.
package host

import (
	"errors"
	"os/exec"
	"time"
)

// ErrLocked is returned when a lock is already held.
var ErrLocked = errors.New("locked")

// Lock holds the options for locking an open file, such as one that child processes inherit. The OS
// releases the lock when the file is closed. To lock a path, use package flock.
type Lock struct {
	Shared bool // take a shared lock instead of an exclusive one
	Wait   bool // block instead of returning ErrLocked
}

// outputDelay limits how long the children of a killed process may keep its output pipes open.
const outputDelay = 5 * time.Second

// InProcessGroup runs cmd in its own process group, so that canceling its context also kills its
// children.
func InProcessGroup(cmd *exec.Cmd) *exec.Cmd {
	lead(cmd)
	cmd.Cancel = func() error { return killGroup(cmd.Process) }
	cmd.WaitDelay = outputDelay
	return cmd
}
