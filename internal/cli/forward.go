package cli

import (
	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cluster"
)

const forwardLong = `Forward the local port in a cluster's kubeconfig to its API server, until the cluster is deleted or
you press Ctrl-C. Applies only to --provider kubernetes, and to an ssh:// Docker host.

Commands that need the API server start this in the background automatically. Run it yourself to
keep it in a terminal or a service, or with -v to debug it.`

func newForwardCmd(a *app) *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use:    cluster.ForwardVerb,
		Short:  "Forward a local port to the API server of a cluster in a host cluster or on an SSH host",
		Long:   forwardLong,
		Hidden: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			env, err := a.Existing(cmd.Context(), &name)
			if err != nil {
				return err
			}
			return cluster.Forward(cmd.Context(), env, name)
		},
	}
	a.AddClusterArg(cmd, &name)
	return cmd
}
