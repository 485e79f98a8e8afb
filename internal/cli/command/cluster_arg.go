package command

import (
	"strings"

	"github.com/spf13/cobra"
)

// AddClusterArg is for a command that acts on a whole cluster. It lets the user name the cluster as
// an argument, or with --cluster as in all other commands.
func (a *App) AddClusterArg(cmd *cobra.Command, name *string) {
	if !strings.Contains(cmd.Use, "[CLUSTER") {
		verb, flags, _ := strings.Cut(cmd.Use, " ")
		cmd.Use = strings.TrimSpace(verb + " [CLUSTER] " + flags)
	}
	cmd.Args = ClusterArg(name)
	cmd.ValidArgsFunction = a.Complete.ClusterNames
	a.AddCluster(cmd, name)
}

// ClusterArg stores the optional CLUSTER argument in *name. It fails if a flag has already set a
// different name.
func ClusterArg(name *string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if err := AtMost(1)(cmd, args); err != nil || len(args) == 0 {
			return err
		}
		switch {
		case args[0] == "":
			return EmptyClusterName(cmd)
		case *name != "" && *name != args[0]:
			return UsageError(cmd, "conflicting cluster names %q and %q", *name, args[0])
		}
		*name = args[0]
		return nil
	}
}

// EmptyClusterName returns the error for an empty cluster name. Without this error, an unset shell
// variable would select the default cluster.
func EmptyClusterName(cmd *cobra.Command) error {
	return UsageError(cmd, "the cluster name must not be empty")
}
