package cli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/provider"
)

// execOptions are the flags and arguments of "exec".
type execOptions struct {
	cluster     string
	node        string
	command     []string
	interactive bool
	tty         bool
}

const execLong = `Run a command in a node as root, and exit with its status.

NODE is a node name, with or without the cluster name prefix.`

func newExecCmd(a *app) *cobra.Command {
	opts := &execOptions{}
	cmd := &cobra.Command{
		Use:                   "exec [flags] NODE -- COMMAND [ARGS...]",
		DisableFlagsInUseLine: true,
		Short:                 "Run a command in a node",
		Long:                  execLong,
		Example: `  # List the containers on a node
  kluster exec kluster-control-plane-1 -- crictl ps

  # Open a shell
  kluster exec -it control-plane-1 -- bash`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) < 2 || cmd.ArgsLenAtDash() > 1 {
				return command.UsageError(cmd, "exec requires one node and a command: kluster exec NODE -- COMMAND")
			}
			opts.node, opts.command = args[0], args[1:]
			return runExec(cmd.Context(), a, opts)
		},
		ValidArgsFunction: a.NodeNames,
	}
	a.AddCluster(cmd, &opts.cluster)
	cmd.Flags().BoolVarP(&opts.interactive, "stdin", "i", false, "pass standard input to the command")
	cmd.Flags().BoolVarP(&opts.tty, "tty", "t", false, "allocate a terminal")
	return cmd
}

func runExec(ctx context.Context, a *app, opts *execOptions) error {
	env, node, err := a.Node(ctx, opts.cluster, opts.node)
	if err != nil {
		return err
	}
	what := provider.Command{Args: opts.command, Stdout: a.Streams.Out, Stderr: a.Streams.Err}
	if opts.interactive {
		what.Stdin = a.Streams.In
	}
	return a.execIn(ctx, env, node.Cluster, node.Name, what, opts.tty)
}

// execIn runs a command in a node, attached to the user's terminal if tty is set. A non-zero exit
// status is returned as a command.ExitStatus.
func (a *app) execIn(ctx context.Context, env *cluster.Env, cluster, node string, what provider.Command, tty bool) error {
	if tty {
		restore, err := a.AttachTerminal(ctx, &what)
		if err != nil {
			return err
		}
		defer restore()
	}
	err := env.Exec(ctx, cluster, node, what)
	if ended, ok := errors.AsType[*provider.ExecError](err); ok && ended.Code != 0 && ctx.Err() == nil {
		return command.ExitStatus(ended.Code)
	}
	return err
}
