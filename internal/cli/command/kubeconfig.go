package command

import (
	"context"
	"os"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// AddKubeconfig adds the --kubeconfig flag.
func AddKubeconfig(cmd *cobra.Command, file *string) {
	cmd.Flags().StringVar(file, "kubeconfig", "", "kubeconfig `FILE` to update (default: $KUBECONFIG or ~/.kube/config)")
}

// ExportKubeconfig merges a cluster's admin credentials into a kubeconfig file, switches to the
// cluster's context and returns the context name. An empty file name selects the user's kubeconfig.
func (a *App) ExportKubeconfig(ctx context.Context, name, file string, internal bool) (string, error) {
	env, err := a.Env(ctx)
	if err != nil {
		return "", err
	}
	c, err := cluster.Open(ctx, env, name)
	if err != nil {
		return "", err
	}
	facts, err := cluster.FactsOf(c.Machines)
	if err != nil {
		return "", err
	}
	read := c.Kubeconfig
	if internal {
		read = c.InternalKubeconfig
	}
	conf, err := read(ctx)
	if err != nil {
		return "", err
	}
	// Record the cluster's creation ID, so that "kluster delete" can recognize this kubeconfig
	// entry.
	if conf, err = kubeconfig.Mark(conf, c.Machines[0].Labels[nodespec.LabelCreation]); err != nil {
		return "", err
	}
	path, err := kubeconfig.Path(file, os.Getenv)
	if err != nil {
		return "", err
	}
	warning, err := kubeconfig.Merge(ctx, path, conf)
	if warning != "" {
		a.Reporter().Note("WARNING: %s", warning)
	}
	return env.ContextOf(facts.Naming, name), err
}
