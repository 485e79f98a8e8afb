package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/provider"
)

func newExecCmd(a *app) *cobra.Command {
	var name string
	var stdin, tty bool
	cmd := &cobra.Command{
		Use:                   "exec [flags] NODE -- COMMAND [ARGS...]",
		DisableFlagsInUseLine: true,
		Short:                 "Run a command in a node",
		Long:                  "Run a command in a node as root, and exit with its status." + nodeArgHelp,
		Example: `  # List the containers on a node
  kluster exec kluster-control-plane-1 -- crictl ps

  # Open a shell
  kluster exec -it control-plane-1 -- bash`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) < 2 || cmd.ArgsLenAtDash() > 1 {
				return command.UsageError(cmd, "exec requires one node and a command: kluster exec NODE -- COMMAND")
			}
			env, node, err := a.Node(cmd.Context(), name, args[0])
			if err != nil {
				return err
			}
			process := provider.Command{Args: args[1:], Stdout: a.Streams.Out, Stderr: a.Streams.Err}
			if stdin {
				process.Stdin = a.Streams.In
			}
			return execIn(cmd.Context(), a, env, node.Cluster, node.Name, process, tty)
		},
		ValidArgsFunction: a.Complete.NodeNames,
	}
	a.AddCluster(cmd, &name)
	cmd.Flags().BoolVarP(&stdin, "stdin", "i", false, "pass standard input to the command")
	cmd.Flags().BoolVarP(&tty, "tty", "t", false, "allocate a terminal")
	return cmd
}

// execIn runs a command in a node, attached to the user's terminal if tty is set. A non-zero exit
// status is returned as a command.ExitStatus.
func execIn(ctx context.Context, a *app, env *cluster.Env, clusterName, node string, process provider.Command, tty bool) error {
	if tty {
		restore, err := a.AttachTerminal(ctx, &process)
		if err != nil {
			return err
		}
		defer restore()
	}
	err := cluster.Exec(ctx, env, clusterName, node, process)
	if exit, ok := errors.AsType[*provider.ExecError](err); ok && exit.Code != 0 && ctx.Err() == nil {
		return command.ExitStatus(exit.Code)
	}
	return err
}
