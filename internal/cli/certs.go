package cli

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster/certs"
)

const certsRenewLong = `Renews the certificates of the control planes, the kubelets and your kubeconfig,
also after they have expired. They are valid for one year. The CAs stay the
same, so existing credentials keep working until they expire.

All nodes must be running. Kubelets restart, and then one control plane at a
time; pods keep running. If the command is interrupted, run it again.`

func newCertsCmd(a *app) *cobra.Command {
	var opts certs.Options
	var output command.Choice
	renew := &cobra.Command{
		Use:     "renew",
		Short:   "Renew the certificates of a cluster and its kubeconfig",
		Long:    certsRenewLong,
		Example: "  kluster certs renew --cluster dev",
		Args:    command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if opts.Timeout <= 0 {
				return command.UsageError(cmd, "--timeout %v: must be more than 0", opts.Timeout)
			}
			clusters, err := a.Existing(cmd.Context(), &opts.Cluster)
			if err != nil {
				return err
			}
			renewed, err := clusters.RenewCerts(cmd.Context(), opts)
			if err != nil {
				return err
			}
			a.Reporter().Note("the certificates of cluster %q are valid until %s", opts.Cluster, renewed.Expires.Local().Format(time.DateOnly))
			if len(renewed.Kubeconfigs) == 0 {
				a.Reporter().Note("no kubeconfig has this cluster's context; get a new one with: kluster get kubeconfig --cluster %s", opts.Cluster)
			}
			return a.Print(output.Value, renewed, opts.Cluster)
		},
	}
	a.AddCluster(renew, &opts.Cluster)
	renew.Flags().StringVar(&opts.Kubeconfig, "kubeconfig", "", "`FILE` to update (default: $KUBECONFIG or ~/.kube/config)")
	renew.Flags().DurationVar(&opts.Timeout, "timeout", defaultTimeout, "time limit, including the restarts")
	command.AddChoice(renew, &output, "output", "o", "output format", command.FormatName, command.FormatJSON)
	return command.NewGroupCmd("certs", "Manage the certificates of a cluster", renew)
}
