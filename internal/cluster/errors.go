package cluster

import (
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/steps"
	"github.com/kluster-project/kluster/provider"
)

// InputError is a user's mistake: exit code 2.
type InputError struct{ Err error }

func (e *InputError) Error() string { return e.Err.Error() }
func (e *InputError) Unwrap() error { return e.Err }

// ExitCode is that of a usage error.
func (e *InputError) ExitCode() int { return 2 }

// What can be wrong with a node image.
var (
	ErrNoImage = failure.New("the engine does not hold it",
		failure.Hint("kluster build node-image makes one; kluster get images lists what there is"))
	ErrNotNodeImage = failure.New("it is not a node image of kluster",
		failure.Hint("kluster build node-image makes one; kluster get images lists what there is"))
	ErrRebuild = failure.New("the image and this command do not fit together",
		failure.Hint("build it again with this kluster: kluster build node-image"))
)

// StoppedError is a node whose journal was asked for: it is kept in memory.
func StoppedError(n provider.Node) error {
	return failure.New(fmt.Sprintf("node %s is %s, and its journal gone", n.Name, n.State),
		failure.Hint("kluster export logs takes what there still is of it"))
}

// LateReady is the error of what was not ready in time.
func LateReady(after time.Duration) error {
	return &steps.TimeoutError{Goal: "ready", After: after, Advice: "--wait sets this limit"}
}

// LateChange is the error of a change of nodes that took too long.
func LateChange(after time.Duration) error {
	return &steps.TimeoutError{Goal: "done", After: after, Advice: "--timeout sets this limit"}
}

// UnfitError is a cluster that is not in a state for a swap: exit code 4.
func UnfitError(err error, hint string, args ...any) error {
	return failure.With(err, failure.Exit(failure.CodeHost), failure.Hint(hint, args...))
}
