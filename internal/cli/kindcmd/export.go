package kindcmd

import (
	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
)

func newExportKubeconfigCmd(a *app) *cobra.Command {
	var name, file string
	var internal bool
	cmd := &cobra.Command{
		Use:   "kubeconfig",
		Short: "Merge a cluster's kubeconfig into a file",
		Args:  noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			name := resolveName(a, name)
			if err := checkExists(cmd.Context(), a, name, "export kubeconfig"); err != nil {
				return err
			}
			current, err := a.ExportKubeconfig(cmd.Context(), name, file, internal)
			if err == nil {
				a.say("Set kubectl context to %q", current)
			}
			return err
		},
	}
	addName(a, cmd, &name)
	command.AddKubeconfig(cmd, &file)
	cmd.Flags().BoolVar(&internal, "internal", false, "use the internal API server address")
	return cmd
}
