//go:build unix

package usercheck

import (
	"context"
	"os/exec"
)

func shellCommand(line string) *exec.Cmd {
	return exec.Command("/bin/sh", "-c", line) //nolint:noctx // procgroup ends it
}

// isNotRunnable reports whether the shell's exit status means "not executable" or "not found".
func isNotRunnable(status int) bool { return status == 126 || status == 127 }

// isShellCommand reports whether the shell knows a name, for example as a builtin or a keyword.
func isShellCommand(ctx context.Context, name string) bool {
	return exec.CommandContext(ctx, "/bin/sh", "-c", `command -v "$0"`, name).Run() == nil
}
