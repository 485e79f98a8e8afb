// Package failure attaches user-facing details to errors: hints, an exit code, the output of the
// failed command and the path of its log.
//
// Error types in other packages can supply an exit code or a hint by implementing ExitCode() int,
// Hint() string or FlagHint() (flag, text string).
package failure

import (
	"errors"
	"fmt"
)

// Exit codes of the kluster command.
const (
	CodeOK          = 0
	CodeFailed      = 1   // kluster failed
	CodeUsage       = 2   // bad flags or configuration
	CodeTests       = 3   // tests ran and failed
	CodeHost        = 4   // the state of the host or the cluster prevents the operation
	CodeBuild       = 125 // the user's source does not compile; "git bisect run" skips such a commit
	CodeInterrupted = 130 // Ctrl-C
)

// ErrInterrupted is the context cancellation cause when kluster receives a signal.
var ErrInterrupted = errors.New("interrupted")

// Error is an error with user-facing details. Create one with New or With.
type Error struct {
	err    error
	code   int
	hints  []hint
	output string
	log    string

	filter, outputFilter func(string) string
}

// Option adds a detail to an Error.
type Option func(*Error)

// Exit sets the exit code. The default is the wrapped error's code, or 1.
func Exit(code int) Option { return func(e *Error) { e.code = code } }

// Hint adds a suggestion for what to try next. Omit the final period from the text. An error may
// have several hints.
func Hint(format string, args ...any) Option {
	return FlagHint("", format, args...)
}

// FlagHint is like Hint, for a suggestion that only a command with the named flag can follow.
func FlagHint(flag, format string, args ...any) Option {
	return func(e *Error) { e.hints = append(e.hints, hint{text: fmt.Sprintf(format, args...), flag: flag}) }
}

type hint struct{ text, flag string }

// Output attaches the output of the failed command.
func Output(text string) Option { return func(e *Error) { e.output = text } }

// Log attaches the path of the full log.
func Log(path string) Option { return func(e *Error) { e.log = path } }

// Filter passes the message through one function and all attached output through another, such as to hide secrets.
func Filter(message, output func(string) string) Option {
	return func(e *Error) {
		e.filter = message
		e.outputFilter = output
	}
}

// New returns an error with the given message and details.
func New(message string, opts ...Option) error { return With(errors.New(message), opts...) }

// With adds details to err. It returns nil if err is nil.
func With(err error, opts ...Option) error {
	if err == nil {
		return nil
	}
	e := &Error{err: err}
	for _, opt := range opts {
		opt(e)
	}
	return e
}

// Error returns the message of the wrapped error.
func (e *Error) Error() string {
	if e.filter != nil {
		return e.filter(e.err.Error())
	}
	return e.err.Error()
}

// Unwrap returns the wrapped error.
func (e *Error) Unwrap() error { return e.err }

// ExitCode returns the code set with Exit, or 0.
func (e *Error) ExitCode() int { return e.code }

// LogPath returns the path set with Log.
func (e *Error) LogPath() string { return e.log }
