package cli

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/workload"
)

// verdictHelp ends the help of the commands that drain nodes.
const verdictHelp = `

At the end, kluster waits until DNS and the workloads that were ready are ready again. It names each
one that is not, with the cause. That changes the exit status only with --exit-code.`

func addVerdictExitCode(cmd *cobra.Command, enabled *bool) {
	cmd.Flags().BoolVar(enabled, "exit-code", false, "exit with status 3 if a workload does not become ready again")
}

// withVerdict returns the error with which a command exits. verdict is nil if no node was changed.
func withVerdict(err error, verdict *workload.Verdict, exitCode bool) error {
	switch {
	case !exitCode:
		return err
	case errors.Is(err, drain.ErrReplicasDown):
		return failure.With(err, failure.Exit(failure.CodeTests))
	case err == nil && verdict != nil && !verdict.Ready:
		return command.ExitStatus(failure.CodeTests)
	}
	return err
}
