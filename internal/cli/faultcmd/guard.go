package faultcmd

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/fault"
)

// newFaultGuardCmd returns the hidden command that runs a guard: a background process that undoes a
// fault even if its parent process dies. The guard reads its instructions from stdin. The NAME
// argument only identifies the process in ps output.
func newFaultGuardCmd(a *app) *cobra.Command {
	return &cobra.Command{
		Use:    "guard [NAME]",
		Short:  "Undo a fault when it expires (internal)",
		Args:   command.AtMost(1),
		Hidden: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			env, err := a.Reach(cmd.Context())
			if err != nil {
				return err
			}
			return fault.Guard(cmd.Context(), env, a.Streams.In, os.NewFile(fault.GuardAnswers, "answers"))
		},
	}
}
