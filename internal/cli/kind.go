package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cli/kindcmd"
)

const kindLong = `Run a kind command with kluster. It supports kind's subcommands, flags, environment variables and
exit codes, so scripts written for kind run unchanged. Progress output differs from kind's.

"kluster kind install" installs a binary named kind, which runs this command.`

const kindExample = `  kluster kind create cluster --name dev --image kindest/node:v1.36.1
  kluster kind load docker-image app:dev --name dev
  kluster kind install ~/bin`

// newKindCmd returns the "kind" command. It disables flag parsing, because kind's flags differ from
// kluster's.
func newKindCmd(a *app) *cobra.Command {
	return &cobra.Command{
		Use:                "kind ...",
		Short:              "Run kind commands with kluster",
		Long:               kindLong,
		Example:            kindExample,
		DisableFlagParsing: true,
		RunE: func(cmd *cobra.Command, args []string) error {
			a.Close()
			if code := kindcmd.Main(cmd.Context(), args, a.Streams, a.Deps); code != failure.CodeOK {
				return command.ExitStatus(code)
			}
			return nil
		},
	}
}

// MainOf is like Main, but runs the kind command if the binary was invoked as kind.
func MainOf(ctx context.Context, argv0 string, args []string, streams command.Streams, deps command.Deps) int {
	if kindcmd.IsKind(argv0) {
		if err := kindcmd.RunOriginal(args); err != nil {
			failure.Print(streams.Err, err)
			return failure.Code(err)
		}
		return kindcmd.Main(ctx, args, streams, deps)
	}
	return Main(ctx, args, streams, deps)
}
