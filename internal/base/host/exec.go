package host

import (
	"os"
	"os/signal"
	"runtime"
	"syscall"
)

// Exec replaces this process with another binary, and returns only if that fails. Windows cannot
// replace a process, so there it waits for the binary and exits with its status.
func Exec(binary string, args []string) error {
	argv := append([]string{binary}, args...)
	if runtime.GOOS != "windows" {
		return &os.PathError{Op: "exec", Path: binary, Err: syscall.Exec(binary, argv, os.Environ())}
	}
	signal.Notify(make(chan os.Signal, 1), os.Interrupt) // the child gets Ctrl-C too, and cleans up
	child, err := os.StartProcess(binary, argv, &os.ProcAttr{Files: []*os.File{os.Stdin, os.Stdout, os.Stderr}})
	if err != nil {
		return err
	}
	state, err := child.Wait()
	if err == nil {
		os.Exit(state.ExitCode())
	}
	return err
}
