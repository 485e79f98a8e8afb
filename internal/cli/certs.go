package cli

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/lifecycle/certs"
	"github.com/kluster-project/kluster/internal/ops/outcome"
)

const certsRenewLong = `Renew the certificates of the control plane nodes, the kubelets and your kubeconfig, even if they
have expired. The new certificates are valid for one year. The CAs do not change, so existing
credentials keep working until they expire.

All nodes must be running. The control planes restart one at a time, then the kubelets. Pods keep
running. If the command is interrupted, run it again.`

func newCertsCmd(a *app) *cobra.Command {
	var opts certs.Options
	var output command.Choice
	renew := &cobra.Command{
		Use:     "renew",
		Short:   "Renew the certificates of a cluster and its kubeconfig",
		Long:    certsRenewLong,
		Example: "  kluster certs renew --cluster dev",
		RunE: func(cmd *cobra.Command, _ []string) error {
			env, err := a.Existing(cmd.Context(), &opts.Cluster)
			if err != nil {
				return err
			}
			renewed, err := certs.Renew(cmd.Context(), env, opts)
			if err != nil {
				return err
			}
			line := fmt.Sprintf("the certificates of cluster %q are valid until %s", opts.Cluster, renewed.Expires.Local().Format(time.DateOnly))
			if len(renewed.Kubeconfigs) == 0 {
				a.Reporter().Note("no kubeconfig has this cluster's context; add it with: kluster export kubeconfig %s", opts.Cluster)
			}
			return finish(a, renewed.Outcome, outcome.Summary{Done: line}, a.Print(output.Value, renewed, opts.Cluster), outcome.IfBroken)
		},
	}
	a.AddClusterArg(renew, &opts.Cluster)
	command.AddKubeconfig(renew, &opts.Kubeconfig)
	renew.Flags().BoolVar(&opts.Force, "force", false, "restart etcd even if it loses its quorum meanwhile")
	addTimeout(renew, &opts.Timeout, "time limit, including restarts")
	command.AddOutput(renew, &output, command.FormatName)
	return command.NewGroupCmd("certs", "Manage the certificates of a cluster", renew)
}
