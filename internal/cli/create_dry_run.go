package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/create"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// dryRun runs the preflight checks of "kluster create". It prints the configuration if the output
// format is JSON or YAML, and the cluster name otherwise.
func dryRun(ctx context.Context, a *app, env *cluster.Env, opt create.Options, format string) error {
	if err := create.Check(ctx, env, opt); err != nil {
		return err
	}
	a.Reporter().Note("would create %s", describeConfig(opt.Config))
	if format == command.FormatName {
		return a.Print(format, nil, opt.Config.Name)
	}
	file, err := opt.Config.File()
	if err != nil {
		return command.BadInput("%v", err)
	}
	if dir, err := os.Getwd(); err == nil {
		file.Prepare = clusterconfig.RelativeTo(dir, file.Prepare)
	}
	return a.Print(format, file)
}

// describeConfig returns a one-line summary of the cluster that cfg describes.
func describeConfig(cfg *clusterconfig.Cluster) string {
	roles := map[nodespec.Role]int{}
	for _, n := range cfg.Nodes {
		roles[n.Role]++
	}
	return fmt.Sprintf("cluster %q with %s and %s (%s, %s)", cfg.Name, status.Count(roles[nodespec.RoleControlPlane], "control plane node"),
		status.Count(roles[nodespec.RoleWorker], "worker"), cmp.Or(cfg.Image, "Kubernetes "+cfg.KubernetesVersion), cfg.RuntimeText())
}
