package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/create"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

type createOptions struct {
	flags      clusterconfig.Flags
	file       string
	from       command.From
	newCA      bool
	kubeconfig string
	wait       time.Duration
	retain     bool
	dryRun     bool
	trace      command.OutFile
	output     command.Choice
}

const createLong = `Create a cluster, wait until its nodes are Ready and DNS works, and add the context kluster-CLUSTER
to your kubeconfig. CLUSTER defaults to "kluster". The node image is pulled or built if needed.

--nodes sets the size of the cluster:

  1           one control plane node
  2           one control plane node and one worker
  3 or more   three control plane nodes that also run pods; the rest are workers

For other layouts, use --control-planes and --workers. For all other settings, use a configuration
file (--config). kind configuration files work too.

--from restores a snapshot (see "kluster snapshot") and waits for its pods. The cluster gets the
saved name, nodes and configuration, unless flags or --config override them.

--addon, --load, --manifest and --chart install add-ons and your own images, manifests and Helm
charts, and wait until they are ready. If one fails, the cluster is kept.

--port 8080:80 forwards host port 8080 to the first LoadBalancer Service with port 80. --registry
and --cache connect the cluster to registries that all clusters share (see "kluster registry").

--ephemeral makes a cluster faster and lighter for CI, but it may not survive a power failure.
--hardened enforces the "baseline" Pod Security Standard, encrypts Secrets and verifies kubelet
certificates.

If the command fails or is interrupted, it deletes the partial cluster unless --retain is set.`

const createExample = `  # Create a highly available cluster
  kluster create --nodes 3

  # Create a cluster named "two" with one control plane node and two workers
  kluster create two --control-planes 1 --workers 2

  # Choose the runtimes, the pod network or add-ons
  kluster create --runtime cri-o --oci-runtime crun
  kluster create --nodes 3 --cni flannel
  kluster create --addon metrics-server

  # Load an image, install a chart and apply a kustomization
  kluster create --load app:dev --chart db=./charts/postgres --manifest config/default

  # Forward host ports to LoadBalancer Services
  kluster create --nodes 3 --port 8080:80 --port 8443:443

  # Restore the snapshot "base" as a single-node cluster
  kluster create --from base --name fork --nodes 1

  # Generate a configuration file, then create a cluster from it
  kluster create --nodes 3 --dry-run -o yaml > cluster.yaml
  kluster create --config cluster.yaml

  # Read a kind configuration from standard input
  kluster create --config - < kind.yaml`

func newCreateCmd(a *app, run func(context.Context, *app, *createOptions) error) *cobra.Command {
	opts := &createOptions{}
	var complete func() error
	cmd := &cobra.Command{
		Use:     "create [CLUSTER]",
		Short:   "Create a cluster",
		Long:    createLong,
		Example: createExample,
		Args:    clusterWord(cobra.MatchAll(notAGroup, notAConfigFile, command.ClusterArg(&opts.flags.Name))),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := opts.from.Check(cmd, "new-ca"); err != nil {
				return err
			}
			if err := complete(); err != nil {
				return err
			}
			return traced(cmd.Context(), a, opts.trace, func(ctx context.Context) error { return run(ctx, a, opts) })
		},
	}
	f := cmd.Flags()
	f.StringVar(&opts.flags.Name, "name", "", "cluster name (same as CLUSTER; default: kluster)")
	command.AliasFlag(cmd, "cluster", "name")
	complete = addClusterFlags(a, cmd, &opts.flags, &opts.file)
	a.AddFrom(cmd, &opts.from)
	f.BoolVar(&opts.newCA, "new-ca", false, "with --from, generate new CAs so old credentials stop working")
	command.AddKubeconfig(cmd, &opts.kubeconfig)
	addTimeout(cmd, &opts.wait, "time to wait for the cluster, excluding the image build")
	command.AliasFlag(cmd, "wait", "timeout")
	f.BoolVar(&opts.dryRun, "dry-run", false, "check the request without creating anything; with -o yaml, print the full configuration")
	f.BoolVar(&opts.retain, "retain", false, "keep the nodes for debugging if creation fails")
	f.StringVar(&opts.trace.Path, "trace", "", "write step timings to `FILE` as a Chrome trace")
	command.AddForce(cmd, &opts.trace.Force, "the --trace file")
	command.AddOutput(cmd, &opts.output, command.FormatName)
	command.Common(cmd, append(commonClusterFlags, "name", "from", "port", "registry", "timeout", "dry-run", "output")...)
	return cmd
}

func runCreate(ctx context.Context, a *app, opts *createOptions) error {
	from, err := a.OpenSnapshot(ctx, opts.from)
	if err != nil {
		return err
	}
	defer from.Close()
	step := traceStep(ctx, "configuration")
	cfg, err := a.ConfigFrom(from, opts.flags, opts.file)
	step.EndWith(err)
	if err != nil {
		return err
	}
	step = traceStep(ctx, "engine")
	env, err := a.Env(ctx)
	step.EndWith(err)
	if err != nil {
		return err
	}
	options := create.Options{
		Config: cfg, Wait: opts.wait, Retain: opts.retain, KeepReady: true, KeepUnready: true,
		Kubeconfig: opts.kubeconfig, From: from, NewCA: opts.newCA,
	}
	if opts.dryRun {
		return dryRun(ctx, a, env, options, opts.output.Value)
	}
	summary, err := create.Run(ctx, env, options)
	if err != nil {
		return err
	}
	return printSummary(a, summary, opts)
}

func printSummary(a *app, s create.Created, opts *createOptions) error {
	for _, note := range s.Notes {
		a.Reporter().Note("%s", note)
	}
	subject := fmt.Sprintf("cluster %q with %s", s.Name, status.Count(countNodes(s.Nodes), "node"))
	summary := outcome.Summary{
		Done:  "created " + subject,
		Ready: fmt.Sprintf("%s is ready after %s; try: %s", subject, status.Short(s.Took), advice(s.Summary, opts.kubeconfig)),
	}
	return finish(a, s.Outcome, summary, a.Print(opts.output.Value, s, s.Name), outcome.IfBroken)
}
