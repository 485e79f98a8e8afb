//go:build unix

package usercheck

import "os/exec"

func shellCommand(line string) *exec.Cmd {
	return exec.Command("/bin/sh", "-c", line) //nolint:noctx // procgroup ends it
}

// isNotRunnable reports whether the shell's exit status means "not executable" or "not found".
func isNotRunnable(status int) bool { return status == 126 || status == 127 }
