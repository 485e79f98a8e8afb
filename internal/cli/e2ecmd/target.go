package e2ecmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

// resolveTarget finds the existing cluster to run on, or resolves the configuration of the clusters
// to create.
func resolveTarget(ctx context.Context, a *app, env *cluster.Env, opts *e2eRunOptions) error {
	if opts.create {
		return resolveClusters(a, opts)
	}
	if opts.Kubeconfig != "" || opts.createsClusters() {
		return nil
	}
	var err error
	if opts.Cluster, err = cluster.Only(ctx, env, opts.Cluster); err != nil {
		return err
	}
	return a.CheckState(ctx, opts.Cluster)
}

// applyContext makes --context without --kubeconfig use the files that kubectl reads.
func (o *e2eRunOptions) applyContext(a *app, cmd *cobra.Command) error {
	if o.Context == "" {
		return nil
	}
	if o.Cluster != "" || o.create {
		return command.UsageError(cmd, "--context selects an external cluster: remove --cluster and --create")
	}
	if o.Kubeconfig != "" {
		return nil
	}
	list, _ := a.Deps.LookupEnv(clientcmd.RecommendedConfigPathEnvVar)
	return cmd.Flags().Set("kubeconfig", cmp.Or(list, clientcmd.RecommendedHomeFile))
}

// createsClusters reports whether the suite creates its own clusters. It ignores an unknown suite,
// because a later check reports it with a suggestion.
func (o *e2eRunOptions) createsClusters() bool {
	suite, err := plan.Load().Find(o.Suite)
	return err == nil && suite.MakesClusters
}

// resolveClusters resolves the configuration of each cluster that the run creates.
func resolveClusters(a *app, opts *e2eRunOptions) error {
	named := func(name string) (*clusterconfig.Cluster, error) {
		flags := opts.flags
		flags.Name = name
		return resolveCluster(a, opts.From, opts.file, flags)
	}
	if opts.clusters == 0 && canReadAgain(opts.file) {
		opts.Another = named
	}
	if _, isChosen := opts.given["name"]; !isChosen && canReadAgain(opts.file) {
		opts.Renamed = named
	}
	for i := range max(1, opts.clusters) {
		flags := opts.flags
		if opts.clusters > 1 {
			flags.Name = fmt.Sprintf("%s-%d", opts.flags.Name, i+1)
		}
		cfg, err := resolveCluster(a, opts.From, opts.file, flags)
		if err != nil {
			return err
		}
		opts.Create = append(opts.Create, cfg)
	}
	return nil
}

// canReadAgain reports whether the value of --config is empty or a regular file, unlike stdin or a pipe.
func canReadAgain(file string) bool {
	info, err := os.Stat(file)
	return file == "" || file != "-" && err == nil && info.Mode().IsRegular()
}

// resolveCluster resolves the configuration of one cluster. The default is one control plane and
// two workers.
func resolveCluster(a *app, from *snapshotfmt.Snapshot, file string, flags clusterconfig.Flags) (*clusterconfig.Cluster, error) {
	if file == "" && from == nil && flags.Nodes == nil {
		flags.ControlPlanes = cmp.Or(flags.ControlPlanes, new(1))
		flags.Workers = cmp.Or(flags.Workers, new(2))
	}
	table, err := addonspec.Load()
	if err != nil {
		return nil, err
	}
	for name, oci := range table.OCIRuntimes() { // needed because test pods do not set a RuntimeClass
		if oci == flags.OCIRuntime {
			flags.Addons = append(slices.Clone(flags.Addons), name)
		}
	}
	return a.ConfigFrom(from, flags, file)
}
