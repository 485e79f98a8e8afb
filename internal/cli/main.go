// Package cli implements the kluster command tree.
//
// Results go to standard output. Progress and errors go to standard error. The exit codes are:
//
//	0    success
//	1    the operation failed
//	2    invalid flags or configuration
//	3    tests ran and failed
//	4    the host or the cluster does not meet a requirement
//	130  interrupted
//
// exec and kubectl exit with the status of the command that they ran.
package cli

import (
	"context"
	"errors"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cli/command"
)

// Main runs kluster and returns the exit code. args must not include the binary name. The exit code
// is 130 if the command fails after ctx was canceled with the cause failure.ErrInterrupted.
func Main(ctx context.Context, args []string, streams command.Streams, deps command.Deps) int {
	a := newApp(streams, deps)
	a.args = args
	root := newRootCmd(a)
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	a.Close()
	return conclude(ctx, a, err)
}

// conclude prints err and returns its exit code.
func conclude(ctx context.Context, a *app, err error) int {
	if err == nil {
		return failure.CodeOK
	}
	if errors.Is(context.Cause(ctx), failure.ErrInterrupted) {
		err = failure.With(err, failure.Exit(failure.CodeInterrupted))
	}
	if code, ok := errors.AsType[command.ExitStatus](err); ok {
		return int(code)
	}
	err = command.Explain(err)
	failure.Print(a.Streams.Err, err)
	return failure.Code(err)
}
