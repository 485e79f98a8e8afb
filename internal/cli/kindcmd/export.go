package kindcmd

import (
	"context"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cluster/naming"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/kube/kubeconfig"
)

func newExportKubeconfigCmd(a *app) *cobra.Command {
	var name, file string
	var internal bool
	cmd := &cobra.Command{
		Use:   "kubeconfig",
		Short: "Merge a cluster's kubeconfig into a file",
		Args:  noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.exportKubeconfig(cmd.Context(), a.clusterName(name), a.target(file), internal)
		},
	}
	a.addName(cmd, &name)
	addKubeconfig(cmd, &file)
	cmd.Flags().BoolVar(&internal, "internal", false, "use the internal API server address")
	return cmd
}

func addKubeconfig(cmd *cobra.Command, file *string) {
	cmd.Flags().StringVar(file, "kubeconfig", "", "kubeconfig `FILE` (default: $KUBECONFIG or ~/.kube/config)")
}

// target returns the kubeconfig file to write: flag if set, otherwise the first existing file in
// $KUBECONFIG, otherwise the last one listed. An empty result means the default file.
func (a *app) target(flag string) string {
	if flag != "" {
		return flag
	}
	files := filepath.SplitList(a.env("KUBECONFIG", ""))
	last := ""
	for _, f := range files {
		if f == "" {
			continue
		}
		if _, err := os.Stat(f); err == nil {
			return f
		}
		last = f
	}
	return last
}

func (a *app) exportKubeconfig(ctx context.Context, name, file string, internal bool) error {
	conf, err := a.kubeconfig(ctx, name, internal)
	if err != nil {
		return err
	}
	nodes, err := a.nodes(ctx, name)
	if err != nil {
		return err
	}
	for _, n := range nodes { // mark the entry so that delete recognizes it
		if conf, err = kubeconfig.Mark(conf, n.Labels[nodespec.LabelCreation]); err != nil {
			return err
		}
	}
	path, err := kubeconfig.Path(file, os.Getenv)
	if err != nil {
		return err
	}
	warning, err := kubeconfig.Merge(ctx, path, conf)
	if warning != "" {
		a.say("WARNING: %s", warning)
	}
	if err == nil {
		a.say("Set kubectl context to %q", naming.Kind.Context(name))
	}
	return err
}
