package usercheck

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"syscall"
)

func shellCommand(line string) *exec.Cmd {
	shell := cmp.Or(os.Getenv("ComSpec"), "cmd.exe")
	cmd := exec.Command(shell) //nolint:noctx // procgroup ends it
	// cmd.exe does not understand Go's quoting of arguments.
	cmd.SysProcAttr = &syscall.SysProcAttr{CmdLine: `"` + shell + `" /d /s /c "` + line + `"`}
	return cmd
}

// isNotRunnable reports whether the shell's exit status means "not found". cmd.exe may also
// report that as 1, which is indistinguishable from a failed check.
func isNotRunnable(status int) bool { return status == 9009 }

// isShellCommand accepts every name, because cmd.exe cannot be asked about its builtins.
func isShellCommand(context.Context, string) bool { return true }
