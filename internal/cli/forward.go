package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
)

const forwardLong = `Leads the port that a cluster's kubeconfig names to its API in the host cluster,
until the cluster is deleted or Ctrl-C. It is for --provider kubernetes.

Commands that need the API start this in the background by themselves. Run it by
hand to keep it in a terminal or a service, or with -v to see why it fails.`

func newForwardCmd(a *app) *cobra.Command {
	return &cobra.Command{
		Use:               cluster.ForwardVerb + " [NAME]",
		Short:             "Forward a port of this machine to the API of a cluster of pods",
		Long:              forwardLong,
		Args:              command.AtMost(1),
		ValidArgsFunction: a.ClusterNames,
		RunE: func(cmd *cobra.Command, args []string) error {
			name := strings.Join(args, "")
			clusters, err := a.Existing(cmd.Context(), &name)
			if err != nil {
				return err
			}
			return clusters.Forward(cmd.Context(), name)
		},
	}
}
