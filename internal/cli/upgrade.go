package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster/upgrade"
	"github.com/kluster-project/kluster/internal/status"
)

const upgradeLong = `Upgrades Kubernetes on all nodes of a running cluster, to a newer patch
release or the next minor version. Control planes come first.

The new programs and images are copied into all nodes, which keep running.
Then one node at a time is drained, "kubeadm upgrade" runs in it, its kubelet
restarts, and when it is Ready it is uncordoned. With three control planes the
API stays available.

Nothing is changed if the version is older or too new, if a node is not Ready,
if a PodDisruptionBudget forbids the drain, or if pods without a controller
would be deleted (see --force).

If the upgrade of the first of several control planes fails or is interrupted,
that node gets its old version back. In all other cases, run the same command
again: it continues where it stopped.`

func newUpgradeCmd(a *app) *cobra.Command {
	var opts upgrade.Options
	var output command.Choice
	cmd := &cobra.Command{
		Use:     "upgrade --to VERSION",
		Short:   "Upgrade Kubernetes in a running cluster",
		Long:    upgradeLong,
		Example: `  kluster upgrade --to v1.37.3`,
		Args:    command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case opts.To == "":
				return command.UsageError(cmd, "upgrade to what? give --to, a version of Kubernetes")
			case opts.Timeout <= 0:
				return command.UsageError(cmd, "--timeout %v: must be more than 0", opts.Timeout)
			}
			return runUpgrade(cmd.Context(), a, opts, output.Value)
		},
	}
	a.AddCluster(cmd, &opts.Cluster)
	f := cmd.Flags()
	f.StringVar(&opts.To, "to", "", "Kubernetes version to upgrade to, such as v1.37.3, v1.37 or stable")
	f.BoolVar(&opts.Force, "force", false, "also delete pods without a controller")
	f.DurationVar(&opts.Timeout, "timeout", defaultTimeout, "time limit for each node, including its drain")
	command.AddChoice(cmd, &output, "output", "o", "output format", command.FormatName, command.FormatJSON)
	command.Complete(cmd, "to", a.KubernetesVersions)
	return cmd
}

func runUpgrade(ctx context.Context, a *app, opts upgrade.Options, format string) error {
	clusters, err := a.Existing(ctx, &opts.Cluster)
	if err != nil {
		return err
	}
	if opts.To, err = a.ResolveVersion(opts.To); err != nil {
		return err
	}
	began := time.Now()
	done, err := clusters.Upgrade(ctx, opts)
	var names []string // of those that were upgraded
	for _, n := range done {
		if n.Upgraded {
			names = append(names, n.Node)
		}
	}
	if err == nil {
		a.Reporter().Note("%s upgraded after %s", nodesInWords(len(names)), status.Short(time.Since(began)))
	}
	return errors.Join(err, a.Print(format, command.ListOf(done), names...))
}
