package cluster

import (
	"errors"
	"fmt"
	"strings"
	"syscall"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/provider"
)

// InputError reports invalid user input. The command exits with status 2.
type InputError struct{ Err error }

func (e *InputError) Error() string { return e.Err.Error() }
func (e *InputError) Unwrap() error { return e.Err }

// ExitCode returns the exit status of a usage error.
func (e *InputError) ExitCode() int { return failure.CodeUsage }

// Errors for unusable node images.
var (
	ErrNoImage = failure.New("not found in the container engine",
		failure.Hint("run kluster get images to list node images, or kluster build node-image to build one"))
	ErrNotNodeImage = failure.New("not a kluster node image",
		failure.Hint("run kluster get images to list node images, or kluster build node-image to build one"))
	ErrRebuild = failure.New("the image is incompatible with this version of kluster",
		failure.Hint("rebuild the image: kluster build node-image"))
)

// StoppedError returns the error for an attempt to read a stopped node's systemd journal. The
// journal is kept only in memory, so it is lost when the node stops.
func StoppedError(n Node) error {
	return failure.New(fmt.Sprintf("node %s is %s, so its journal is not available", n.Name, n.State),
		failure.Hint("collect the remaining logs: kluster export logs"))
}

// ReadyTimeoutError returns the error for a cluster that did not become ready in time.
func ReadyTimeoutError(after time.Duration) error {
	return &steps.TimeoutError{Goal: "ready", After: after, Advice: "use --timeout to allow more time"}
}

// ChangeTimeoutError returns the error for a command, such as an upgrade, that exceeded --timeout.
func ChangeTimeoutError(after time.Duration) error {
	return &steps.TimeoutError{Goal: "done", After: after, Advice: "use --timeout to allow more time"}
}

// PreconditionError adds a hint and exit status 4 to err. Use it when the state of the cluster or the host
// prevents an operation.
func PreconditionError(err error, hint string, args ...any) error {
	return failure.With(err, failure.Exit(failure.CodeHost), failure.Hint(hint, args...))
}

// RequireRunning refuses a command if one of the machines is stopped or paused.
func RequireRunning(machines ...Node) error {
	for _, n := range machines {
		if !n.IsRunning() {
			return PreconditionError(fmt.Errorf("node %s is %s", n.Name, n.State), "start it: kluster node start %s", n.Name)
		}
	}
	return nil
}

// NotFoundError reports that a cluster, node or other named object does not exist.
type NotFoundError struct {
	Kind, Name string
	Known      []string // names of the existing objects of that kind
}

func (e *NotFoundError) Error() string {
	if e.Name == "" {
		return "no " + e.Kind + "s found"
	}
	return fmt.Sprintf("%s %q not found", e.Kind, e.Name)
}

// Hint lists the existing names, or suggests creating a cluster.
func (e *NotFoundError) Hint() string {
	switch {
	case len(e.Known) > 0:
		return "choose one of: " + strings.Join(e.Known, ", ")
	case e.Kind == "fault":
		return "the cluster has no active faults; this one may have expired"
	}
	return "create a cluster: kluster create"
}

// ExitCode returns the exit status of a usage error.
func (e *NotFoundError) ExitCode() int { return failure.CodeUsage }

// PortError converts a net.Listen error into a user-facing error. It ignores permission errors.
func PortError(what string, err error) error {
	switch {
	case errors.Is(err, syscall.EACCES): // the container engine may bind ports that this user cannot
		return nil
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%s: %w: %w", what, provider.ErrPortTaken, err)
	default: // for example, the address does not belong to the host
		return &InputError{Err: fmt.Errorf("%s: %w", what, err)}
	}
}
