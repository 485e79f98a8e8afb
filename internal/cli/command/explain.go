package command

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/provider"
)

// explanations maps provider errors to exit codes and hints, because providers set neither.
var explanations = []struct {
	err  error
	code int
	hint string
}{
	{provider.ErrUnavailable, failure.CodeHost, "check the host: kluster doctor"},
	{provider.ErrNotRunning, failure.CodeHost, "find the stopped node with kluster get nodes, then run: kluster node start NODE"},
	{provider.ErrPortTaken, failure.CodeHost, "stop the process that uses the port, or choose another port"},
	{provider.ErrSubnetTaken, failure.CodeHost, "choose another subnet, or remove unused networks"},
}

// Explain adds an exit code and a hint to known errors. It returns other errors unchanged.
func Explain(err error) error {
	if _, ok := errors.AsType[*clusterconfig.Invalid](err); ok && failure.Code(err) == failure.CodeFailed {
		return failure.With(err, failure.Exit(failure.CodeUsage))
	}
	for _, e := range explanations {
		if !errors.Is(err, e.err) {
			continue
		}
		opts := []failure.Option{failure.Hint("%s", e.hint)}
		if failure.Code(err) == failure.CodeFailed {
			opts = append(opts, failure.Exit(e.code))
		}
		return failure.With(err, opts...)
	}
	return err
}

// UsageError returns an error for invalid arguments or flags, with a hint that points to cmd's
// help.
func UsageError(cmd *cobra.Command, format string, args ...any) error {
	return failure.With(fmt.Errorf(format, args...), failure.Exit(failure.CodeUsage),
		failure.Hint("run '%s --help' for usage", cmd.CommandPath()))
}

// BadInput returns an error for an invalid value from the user. Unlike UsageError, it adds no hint.
func BadInput(format string, args ...any) error {
	return failure.With(fmt.Errorf(format, args...), failure.Exit(failure.CodeUsage))
}
