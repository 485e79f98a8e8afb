package cli

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
)

// addTimeout adds a duration flag that must be positive. It sets cmd.PreRunE.
func addTimeout(cmd *cobra.Command, limit *time.Duration, name, usage string) {
	cmd.Flags().DurationVar(limit, name, 5*time.Minute, usage)
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if *limit <= 0 {
			return command.UsageError(cmd, "invalid --%s %v: must be greater than 0", name, *limit)
		}
		return nil
	}
}
