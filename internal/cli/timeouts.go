package cli

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
)

const defaultTimeout = 5 * time.Minute

// addTimeout adds a --timeout that must be positive. It sets cmd.PreRunE.
func addTimeout(cmd *cobra.Command, limit *time.Duration, usage string) {
	cmd.Flags().DurationVar(limit, "timeout", defaultTimeout, usage)
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error { return checkPositive(cmd, "timeout", *limit) }
}

func checkPositive(cmd *cobra.Command, flag string, limit time.Duration) error {
	if limit <= 0 {
		return command.UsageError(cmd, "invalid --%s %v: must be greater than 0", flag, limit)
	}
	return nil
}

// unlimited lists the commands that wait, but have no sensible default limit.
var unlimited = []string{
	"build node-image", "bundle load", "bundle push", "bundle save", "checkpoint", "checkpoint save", "delete", "export logs",
	"fault clear", "fault run", "load", "port add", "registry create", "snapshot save",
}

// addLimits gives each of the unlimited commands a --timeout, which ends it as Ctrl-C does.
func addLimits(root *cobra.Command) {
	for _, path := range unlimited {
		cmd, _, _ := root.Find(strings.Fields(path)) // the tests check the paths
		limit := cmd.Flags().Duration("timeout", 0, "time limit for the whole command (default: none)")
		run := cmd.RunE
		cmd.RunE = func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("timeout") {
				return run(cmd, args)
			}
			if err := checkPositive(cmd, "timeout", *limit); err != nil {
				return err
			}
			ctx, cancel := context.WithTimeoutCause(cmd.Context(), *limit, cluster.ChangeTimeoutError(*limit))
			defer cancel()
			cmd.SetContext(ctx)
			return steps.WithCause(ctx, run(cmd, args))
		}
	}
}
