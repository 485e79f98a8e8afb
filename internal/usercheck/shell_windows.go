package usercheck

import (
	"cmp"
	"os"
	"os/exec"
	"syscall"
)

func shellCommand(line string) *exec.Cmd {
	shell := cmp.Or(os.Getenv("ComSpec"), "cmd.exe")
	cmd := exec.Command(shell) //nolint:noctx // procgroup ends it
	// cmd.exe does not understand Go's quoting of arguments. Without "exit", it reports an unknown
	// command as status 1.
	cmd.SysProcAttr = &syscall.SysProcAttr{CmdLine: `"` + shell + `" /d /s /c "` + line + ` & exit"`}
	return cmd
}

// isNotRunnable reports whether the shell's exit status means "not found".
func isNotRunnable(status int) bool { return status == 9009 }
