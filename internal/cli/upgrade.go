package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/upgrade"
)

const upgradeLong = `Upgrade all nodes of a running cluster to a newer patch release or the next minor version of
Kubernetes.

The new binaries and images are first copied to the running nodes. Then the nodes are upgraded one
at a time, control plane nodes first: kluster drains the node, runs "kubeadm upgrade", restarts the
kubelet, and uncordons the node once it is Ready. With three control plane nodes, the API stays
available.

Nothing is changed if the version is older or skips a minor version, a node is not Ready, a
PodDisruptionBudget blocks the drain, or the command of --check fails. Without --force, the same
applies if etcd would lose quorum, or if pods without a controller would be deleted.

If the upgrade fails or is interrupted on the first of several control plane nodes, that node is
rolled back. In all other cases, run the same command again to resume.` + verdictHelp + checkHelp

func newUpgradeCmd(a *app) *cobra.Command {
	var opts upgrade.Options
	var flags verdictFlags
	var output command.Choice
	cmd := &cobra.Command{
		Use:     "upgrade --to VERSION",
		Short:   "Upgrade Kubernetes in a running cluster",
		Long:    upgradeLong,
		Example: "  kluster upgrade --to v1.37.3\n  kluster upgrade --to v1.37.3 --check ./test.sh",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if opts.To == "" {
				return command.UsageError(cmd, "--to is required: specify the Kubernetes version to upgrade to")
			}
			return runUpgrade(cmd.Context(), a, opts, output.Value, flags)
		},
	}
	a.AddClusterArg(cmd, &opts.Cluster)
	f := cmd.Flags()
	f.StringVar(&opts.To, "to", "", "Kubernetes version, such as v1.37.3, v1.37 or stable")
	f.BoolVar(&opts.Force, "force", false, forceUsage)
	addCheck(cmd, &opts.Check)
	flags.addTo(cmd)
	addTimeout(cmd, &opts.Timeout, "time limit per node, including the drain")
	addWatch(cmd, &opts.Watch)
	command.AddOutput(cmd, &output, command.FormatName)
	command.Complete(cmd, "to", a.Complete.KubernetesVersions)
	return cmd
}

func runUpgrade(ctx context.Context, a *app, opts upgrade.Options, format string, flags verdictFlags) error {
	env, err := a.Existing(ctx, &opts.Cluster)
	if err != nil {
		return err
	}
	if opts.To, err = a.ResolveVersion(opts.To); err != nil {
		return err
	}
	began := time.Now()
	done, o, err := upgrade.Run(ctx, env, opts)
	var names []string // the upgraded nodes
	for _, n := range done {
		if n.Upgraded {
			names = append(names, n.Node)
		}
	}
	summary := did(began, "upgraded %s", status.Count(len(names), "node"))
	err = errors.Join(err, a.Print(format, command.ListOf(done), names...))
	return finish(a, o, summary, err, flags.policy())
}
