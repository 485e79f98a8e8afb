// Package faultcmd implements "kluster fault" and its subcommands.
package faultcmd

import (
	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

// app wraps the state shared by all commands.
type app struct{ *command.App }

// New returns the "fault" command.
func New(all *command.App) *cobra.Command {
	a := &app{all}
	children := make([]*cobra.Command, 0, len(faultspec.Kinds())+4)
	for _, info := range faultspec.Kinds() {
		children = append(children, newFaultKindCmd(a, info))
	}
	return command.NewGroupCmd("fault", "Inject faults into nodes and pods",
		append(children, newFaultRunCmd(a), newFaultListCmd(a), newFaultClearCmd(a), newFaultGuardCmd(a))...)
}
