package cli

import (
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/manual"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cli/e2ecmd"
	"github.com/kluster-project/kluster/internal/cli/faultcmd"
	"github.com/kluster-project/kluster/internal/cli/topcmd"
	"github.com/kluster-project/kluster/internal/setup"
	"github.com/kluster-project/kluster/provider"
)

var rootLong = `kluster runs multi-node Kubernetes clusters in Docker or Podman, for development and testing.
Clusters use the standard kubeadm layout and can have a highly available control plane.

If something goes wrong, start with "kluster doctor" or "kluster export logs".
Documentation: ` + manual.Link(manual.Contents) + `
JSON output:   ` + manual.Link(manual.Output)

const rootExample = `  # Create a three-node cluster, list its nodes and delete it
  kluster create --nodes 3
  kluster kubectl -- get nodes
  kluster delete

  # Run the upstream conformance suite on new clusters
  kluster e2e run --suite conformance --create

  # Swap the container runtime, and check that your workloads survive
  kluster runtime swap --to cri-o --all`

func newRootCmd(a *app) *cobra.Command {
	var showVersion, offline bool
	cmd := &cobra.Command{
		Use:           "kluster",
		Short:         "Run multi-node Kubernetes clusters in Docker containers",
		Long:          rootLong,
		Example:       rootExample,
		SilenceErrors: true, // Main prints errors
		SilenceUsage:  true,
		Args:          command.SubcommandNeeded,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if showVersion {
				return runVersion(a, command.FormatText)
			}
			return cmd.Help()
		},
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if a.Verbose && a.Quiet {
				return command.UsageError(cmd, "--verbose and --quiet are mutually exclusive")
			}
			if err := refuseVerbosityLevel(cmd, a.args); err != nil {
				return err
			}
			if f := cmd.Flags().Lookup("cluster"); f != nil && f.Name == "cluster" && f.Changed && f.Value.String() == "" {
				return command.EmptyClusterName(cmd)
			}
			if offline { // set the variable so that child processes inherit it
				if err := os.Setenv(download.OfflineVariable, "1"); err != nil {
					return err
				}
			}
			if !isCompletion(cmd) {
				a.Begin(cmd.Context())
				a.Accepts = acceptedBy(cmd)
			}
			return chooseProvider(a, cmd)
		},
	}
	cmd.PersistentFlags().BoolVarP(&a.Verbose, "verbose", "v", false, "print internal steps and debug output")
	cmd.PersistentFlags().BoolVarP(&a.Quiet, "quiet", "q", false, "print only results and errors")
	cmd.PersistentFlags().BoolVar(&offline, "offline", false, "never download anything (or set $"+download.OfflineVariable+")")
	cmd.PersistentFlags().StringVar(&a.Target.Provider, "provider", "", "node provider: "+strings.Join(setup.Providers, ", ")+" (default: $"+provider.Variable+", else the installed engine)")
	cmd.PersistentFlags().StringVar(&a.Target.HostContext, "host-context", "", "run nodes as pods in this kubeconfig context's cluster")
	command.Hide(cmd, "host-context")
	command.Complete(cmd, "provider", cobra.FixedCompletions(setup.Providers, cobra.ShellCompDirectiveNoFileComp))
	cmd.Flags().BoolVar(&showVersion, "version", false, "print the kluster version")
	cmd.SetFlagErrorFunc(command.FlagError)
	cmd.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	cmd.Flags().SetInterspersed(false) // report an unknown command rather than its unknown flags
	addCommands(cmd, a)
	addLimits(cmd)
	addAliases(cmd)
	command.CompletePaths(cmd)
	command.WrapHelp(cmd)
	cmd.SetIn(a.Streams.In)
	cmd.SetOut(a.Streams.Out)
	cmd.SetErr(a.Streams.Err)
	cmd.InitDefaultCompletionCmd() // call after SetOut, because it captures the writer
	return cmd
}

// addCommands adds the top-level commands, grouped as "kluster --help" shows them.
func addCommands(root *cobra.Command, a *app) {
	group := func(title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title + " Commands:"})
		for _, cmd := range commands {
			cmd.GroupID = title
		}
		root.AddCommand(commands...)
	}
	group("Basic", newCreateCmd(a, runCreate), newDeleteCmd(a, runDelete), newClusterListCmd(a, "list"), newStatusCmd(a),
		newKubectlCmd(a), newLoadCmd(a), newGetCmd(a))
	group("Saved State", newResetCmd(a), newDiffCmd(a), newCheckpointCmd(a), newSnapshotCmd(a))
	group("Testing", newPoolCmd(a), e2ecmd.New(a.App), faultcmd.New(a.App), newCrashesCmd(a))
	group("Troubleshooting", newDoctorCmd(a), newExportCmd(a), newLogsCmd(a), newExecCmd(a), topcmd.New(a.App))
	group("Lifecycle", newLifecycleCmd(a, stopCluster), newLifecycleCmd(a, startCluster), newLifecycleCmd(a, restartCluster),
		newLifecycleCmd(a, pauseCluster), newLifecycleCmd(a, resumeCluster), newUpgradeCmd(a))
	group("Cluster Management", newNodeCmd(a), newAddonCmd(a), newPortCmd(a), newRegistryCmd(a), newRuntimeCmd(a), newComponentCmd(a), newCertsCmd(a))
	group("Node Image", newBuildCmd(a), newBundleCmd(a), newPruneCmd(a))
	root.AddCommand(newKindCmd(a), newVersionCmd(a), newForwardCmd(a))
}

// isCompletion reports whether cmd is one of cobra's hidden shell completion commands.
func isCompletion(cmd *cobra.Command) bool {
	return cmd.Name() == cobra.ShellCompRequestCmd || cmd.Name() == cobra.ShellCompNoDescRequestCmd
}

// engineCommands lists the commands that always use the container engine, because they manage the
// host's images and registries.
var engineCommands = []string{"build", "bundle", "prune", "get images", "registry create", "registry list", "registry delete"}

// chooseProvider validates the provider flags. The commands in engineCommands use the container
// engine regardless of those flags.
func chooseProvider(a *app, cmd *cobra.Command) error {
	_, err := a.Target.InHostCluster()
	if slices.ContainsFunc(engineCommands, func(verb string) bool { return strings.HasPrefix(cmd.CommandPath(), "kluster "+verb) }) {
		a.Target.EngineOnly = true
	}
	return err
}
