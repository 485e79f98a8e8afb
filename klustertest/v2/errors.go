package klustertest

import (
	"errors"
	"fmt"
	"strings"
)

// Use errors.Is to check for these errors.
var (
	// ErrNotInstalled means that the kluster binary was not found.
	ErrNotInstalled = errors.New("the kluster binary was not found")
	// ErrTooOld means that the kluster binary lacks commands that this package needs.
	ErrTooOld = errors.New("the kluster binary is too old")
	// ErrInvalid means that an option or the configuration is invalid, or names something that does
	// not exist.
	ErrInvalid = errors.New("invalid request")
	// ErrRefused means that the state of the host or the cluster prevents the operation, for example
	// because Docker is not running.
	ErrRefused = errors.New("request refused")
)

// errorsByExitCode maps kluster's exit statuses to errors.
var errorsByExitCode = map[int]error{2: ErrInvalid, 4: ErrRefused}

// CommandError reports that a kluster command has failed.
type CommandError struct {
	// Args are the arguments of the kluster binary.
	Args     []string
	ExitCode int
	// Stderr holds kluster's progress output, error message and hints.
	Stderr string
}

func (e *CommandError) Error() string {
	message := e.Stderr
	if i := strings.LastIndex("\n"+message, "\nerror: "); i >= 0 {
		message = message[i+len("error: "):]
	}
	return fmt.Sprintf("kluster %s: exit status %d: %s", strings.Join(e.Args, " "), e.ExitCode, strings.TrimSpace(message))
}

// Unwrap returns ErrInvalid, ErrRefused or nil.
func (e *CommandError) Unwrap() error { return errorsByExitCode[e.ExitCode] }

// ExecError reports that a command in a node has failed.
type ExecError struct {
	Node     string
	Command  []string
	ExitCode int
	Stderr   string
}

func (e *ExecError) Error() string {
	return fmt.Sprintf("running %q in %s: exit status %d: %s", e.Command, e.Node, e.ExitCode, strings.TrimSpace(e.Stderr))
}
