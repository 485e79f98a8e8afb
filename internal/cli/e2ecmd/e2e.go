// Package e2ecmd implements "kluster e2e" and its subcommands.
package e2ecmd

import (
	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
)

// app wraps the state shared by all commands.
type app struct{ *command.App }

// New returns the "e2e" command.
func New(all *command.App) *cobra.Command {
	a := &app{all}
	return command.NewGroupCmd("e2e", "Run e2e tests and compare their reports",
		newE2ERunCmd(a, runE2E), newE2EMatrixCmd(a, runE2EMatrix), newE2EMergeCmd(a), newE2ECompareCmd(a))
}
