package cli

import (
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cli/e2ecmd"
	"github.com/kluster-project/kluster/internal/cli/faultcmd"
	"github.com/kluster-project/kluster/internal/cli/topcmd"
	"github.com/kluster-project/kluster/internal/download"
	"github.com/kluster-project/kluster/internal/local"
	"github.com/kluster-project/kluster/provider"
)

const rootLong = `kluster makes real Kubernetes clusters of several nodes on one Docker engine:
upstream binaries, kubeadm's own layout, highly available from the start.
With --provider kubernetes their nodes are pods of an existing cluster.`

const rootExample = `  kluster create --nodes 3
  kluster kubectl -- get nodes
  kluster delete`

// newRootCmd is the whole tree.
func newRootCmd(a *app) *cobra.Command {
	var tellVersion, offline bool
	cmd := &cobra.Command{
		Use:           "kluster",
		Short:         "Real multi-node Kubernetes clusters on one Docker engine",
		Long:          rootLong,
		Example:       rootExample,
		SilenceErrors: true, // Main prints them
		SilenceUsage:  true,
		Args:          command.SubcommandNeeded,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if tellVersion {
				return runVersion(a, command.FormatText)
			}
			return cmd.Help()
		},
		PersistentPreRunE: func(cmd *cobra.Command, args []string) error {
			if a.Verbose && a.Quiet {
				return command.UsageError(cmd, "--verbose and --quiet exclude each other")
			}
			if err := refuseEmptyCluster(cmd, args); err != nil {
				return err
			}
			if offline { // in the environment, so that the processes that kluster starts see it too
				if err := os.Setenv(download.OfflineVariable, "1"); err != nil {
					return err
				}
			}
			if !isCompletion(cmd) {
				a.Begin(cmd.Context())
				a.Accepts = acceptedBy(cmd)
			}
			return a.chooseProvider(cmd)
		},
	}
	cmd.PersistentFlags().BoolVarP(&a.Verbose, "verbose", "v", false, "print details of what is done")
	cmd.PersistentFlags().BoolVarP(&a.Quiet, "quiet", "q", false, "print results and errors only")
	cmd.PersistentFlags().BoolVar(&offline, "offline", false, "download nothing; use only the container engine and the cache (or set $"+download.OfflineVariable+")")
	cmd.PersistentFlags().StringVar(&a.Target.Provider, "provider", "", "where nodes run: "+strings.Join(local.Providers, " or ")+" (default: $"+provider.Variable+", else the first)")
	cmd.PersistentFlags().StringVar(&a.Target.HostContext, "host-context", "", "run nodes as pods in the cluster of this kubeconfig context")
	command.Complete(cmd, "provider", cobra.FixedCompletions(local.Providers, cobra.ShellCompDirectiveNoFileComp))
	cmd.Flags().BoolVar(&tellVersion, "version", false, "print the version of kluster")
	cmd.SetFlagErrorFunc(command.FlagError)
	cmd.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	cmd.AddCommand(
		newBuildCmd(a), newCreateCmd(a, runCreate), newDeleteCmd(a, runDelete), newGetCmd(a), newLoadCmd(a), newExecCmd(a),
		newLogsCmd(a), newExportCmd(a), newLifeCmd(a, stopLife), newLifeCmd(a, startLife), newLifeCmd(a, restartLife),
		newLifeCmd(a, pauseLife), newLifeCmd(a, resumeLife),
		newKubectlCmd(a), newRuntimeCmd(a), newAddonCmd(a), newRegistryCmd(a), e2ecmd.New(a.App), newDoctorCmd(a), newVersionCmd(a),
		topcmd.New(a.App), newBundleCmd(a), newPruneCmd(a), newNodeCmd(a), faultcmd.New(a.App), newPortCmd(a), newKindCmd(a), newUpgradeCmd(a),
		newForwardCmd(a), newSnapshotCmd(a), newCertsCmd(a),
	)
	cmd.InitDefaultCompletionCmd()
	return cmd
}

// isCompletion reports whether cmd is one of those the shell calls on each Tab.
func isCompletion(cmd *cobra.Command) bool {
	return cmd.Name() == cobra.ShellCompRequestCmd || cmd.Name() == cobra.ShellCompNoDescRequestCmd
}

// refuseEmptyCluster keeps an unset shell variable from selecting the default cluster.
func refuseEmptyCluster(cmd *cobra.Command, args []string) error {
	isEmpty := func(name string) bool {
		flag := cmd.Flags().Lookup(name)
		return flag != nil && flag.Changed && flag.Value.String() == ""
	}
	takesName := cmd.Parent() == cmd.Root() && strings.HasSuffix(cmd.Use, " [NAME]")
	if isEmpty("cluster") || takesName && (isEmpty("name") || slices.Contains(args, "")) {
		return command.UsageError(cmd, "the cluster name is empty")
	}
	return nil
}

// ofEngine are the commands that are about this machine's images and registries.
var ofEngine = []string{"build", "bundle", "prune", "get images", "registry create", "registry list", "registry delete"}

// chooseProvider checks the choice, and takes it back for commands that it is not about.
func (a *app) chooseProvider(cmd *cobra.Command) error {
	_, err := a.Target.InHostCluster()
	if slices.ContainsFunc(ofEngine, func(verb string) bool { return strings.HasPrefix(cmd.CommandPath(), "kluster "+verb) }) {
		a.UseEngine()
	}
	return err
}
