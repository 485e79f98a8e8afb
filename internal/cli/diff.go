package cli

import (
	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/reset"
)

const diffLong = `List the objects and volumes that were added, changed or deleted since a checkpoint. NAME is the
name of the checkpoint, and defaults to the newest one.

Events, leader elections and the status that Kubernetes computes are left out. Changed fields are
named, but their values are not shown. The objects that kluster installed itself, such as MetalLB's
for a LoadBalancer Service, get one line for each add-on.`

func newDiffCmd(a *app) *cobra.Command {
	var clusterName, name string
	var exitCode, all bool
	var output command.Choice
	cmd := &cobra.Command{
		Use:     "diff [NAME]",
		Short:   "Show what changed since a checkpoint",
		Long:    diffLong,
		Example: "  kluster diff\n\n  # Fail if the tests leaked objects\n  go test -count=1 ./... && kluster diff --exit-code",
		RunE: func(cmd *cobra.Command, _ []string) error {
			env, err := a.Existing(cmd.Context(), &clusterName)
			if err != nil {
				return err
			}
			changes, err := reset.Diff(cmd.Context(), env, clusterName, name)
			if err != nil {
				return err
			}
			if len(changes) == 0 {
				a.Reporter().Note("no changes")
			}
			lines := reset.Summarize(changes)
			if all {
				lines = xslices.Map(changes, reset.Change.String)
			}
			if err := a.Print(output.Value, changes, lines...); err != nil || !exitCode || len(changes) == 0 {
				return err
			}
			return command.ExitStatus(failure.CodeTests)
		},
	}
	addCheckpointArg(a, cmd, &clusterName, &name)
	cmd.Flags().BoolVar(&exitCode, "exit-code", false, "exit with status 3 if anything changed")
	cmd.Flags().BoolVar(&all, "all", false, "list each object that kluster installed")
	command.AddOutput(cmd, &output, command.FormatText)
	return cmd
}
