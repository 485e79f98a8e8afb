package cli

import (
	"context"
	"reflect"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/create"
	"github.com/kluster-project/kluster/internal/kube/cri"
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

const createLong = `Create a cluster, wait until its nodes are Ready and DNS works, and add the context kluster-NAME to
your kubeconfig. NAME defaults to "kluster". The node image is pulled or built first if needed.

--nodes sets the size of the cluster:

  1           one control plane node
  2           one control plane node and one worker
  3 or more   three control plane nodes that also run pods; the rest are workers

For other layouts, use --control-planes and --workers. For all other settings, use a configuration
file (--config). kind configuration files work too.

--from restores a snapshot (see "kluster snapshot") and waits for its pods. The cluster gets the
saved name, nodes and configuration, unless flags or --config override them.

--port 8080:80 forwards host port 8080 to the first LoadBalancer Service with port 80. Use
"kluster port add" to add ports later.

--registry and --cache connect the cluster to a local registry and to pull-through caches, which all
clusters share (see "kluster registry").

--addon installs add-ons (see "kluster addon list"). If one fails, the cluster is kept. --cni
selects the pod network (see docs/networking.md).

--load, --manifest and --chart install your own images, manifests and Helm charts, and wait until
they are ready (see docs/prepare.md). If one fails, the cluster is kept.

--ephemeral makes a cluster faster and lighter for CI: etcd skips fsync and container logs are kept
small. The cluster may not survive a power failure. --kubeadm-defaults turns off kluster's tuning
(see docs/differences.md).

--hardened enforces the "baseline" Pod Security Standard, encrypts Secrets and verifies kubelet
certificates (see docs/security.md). --privileged gives nodes all host devices and capabilities, as
kind does. Most workloads do not need it.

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
	var nodes, controlPlanes, workers int
	var build bool
	cmd := &cobra.Command{
		Use:     "create [NAME]",
		Short:   "Create a cluster",
		Long:    createLong,
		Example: createExample,
		Args:    clusterWord(cobra.MatchAll(notAGroup, clusterArg(&opts.flags.Name))),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := opts.from.Check(cmd, "new-ca"); err != nil {
				return err
			}
			if build {
				opts.flags.Fields.ImageFrom = "source"
			}
			opts.flags.Nodes = command.Given(cmd, "nodes", &nodes)
			opts.flags.ControlPlanes = command.Given(cmd, "control-planes", &controlPlanes)
			opts.flags.Workers = command.Given(cmd, "workers", &workers)
			return traced(cmd.Context(), a, opts.trace, func(ctx context.Context) error { return run(ctx, a, opts) })
		},
	}
	f := cmd.Flags()
	f.StringVar(&opts.flags.Name, "name", "", "cluster name (same as NAME; default: kluster)")
	command.AliasFlag(cmd, "cluster", "name")
	f.IntVar(&nodes, "nodes", 0, "total number of nodes (default 1)")
	f.IntVar(&controlPlanes, "control-planes", 0, "number of control plane nodes: 1, 3, 5 or 7")
	f.IntVar(&workers, "workers", 0, "number of workers")
	f.StringVarP(&opts.file, "config", "f", "", "configuration `FILE`, or - for standard input")
	f.StringVar(&opts.flags.Image, "image", "", "node image (default: based on the Kubernetes version)")
	a.AddFrom(cmd, &opts.from)
	f.BoolVar(&opts.newCA, "new-ca", false, "with --from, generate new CAs so old credentials stop working")
	addFields(cmd, reflect.ValueOf(&opts.flags.Fields).Elem())
	f.BoolVar(&build, "build", false, "same as --image-from source")
	f.StringVar(&opts.flags.KubernetesVersion, "kubernetes-version", "", "version, such as v1.36.1, v1.36, stable or ci/latest")
	f.StringVar(&opts.flags.Runtime, "runtime", "", "container runtime: "+strings.Join(cri.Known(), ", ")+" (default: "+cri.Default+")")
	f.StringVar(&opts.flags.OCIRuntime, "oci-runtime", "", "OCI runtime: "+strings.Join(cri.OCINames(), ", ")+" (default: runc)")
	f.StringArrayVar(&opts.flags.Mirrors, "registry-mirror", nil, "registry mirror, as `REGISTRY=URL` (repeatable)")
	f.StringSliceVar(&opts.flags.Addons, "addon", nil, "add-on to install (repeatable)")
	f.StringArrayVar(&opts.flags.Load, "load", nil, "`IMAGE` or image archive to load into the nodes (repeatable)")
	f.StringArrayVar(&opts.flags.Manifests, "manifest", nil, "`PATH` of a manifest, directory or kustomization to apply (repeatable)")
	f.StringArrayVar(&opts.flags.Charts, "chart", nil, "Helm chart to install, as `[RELEASE=]CHART` (repeatable)")
	f.StringArrayVarP(&opts.flags.Ports, "port", "p", nil, "forward `[ADDRESS:]HOSTPORT:PORT` to a Service (repeatable)")
	f.StringArrayVar(&opts.flags.Devices, "device", nil, "host `DEVICE` for all nodes and their pods: a path or a CDI name (repeatable)")
	f.BoolVar(&opts.flags.Registry, "registry", false, "connect to the local registry at localhost:5001")
	f.StringArrayVar(&opts.flags.Caches, "cache", nil, cacheUsage)
	f.StringArrayVar(&opts.flags.Set, "set", nil, "set `FIELD=VALUE`, such as networking.kubeProxyMode=nftables (repeatable)")
	command.AddKubeconfig(cmd, &opts.kubeconfig)
	addTimeout(cmd, &opts.wait, "wait", "time to wait for the cluster, excluding the image build")
	f.BoolVar(&opts.dryRun, "dry-run", false, "check the request without creating anything; with -o yaml, print the full configuration")
	f.BoolVar(&opts.retain, "retain", false, "keep the nodes for debugging if creation fails")
	f.StringVar(&opts.trace.Path, "trace", "", "write step timings to `FILE` as a Chrome trace")
	command.AddForce(cmd, &opts.trace.Force, "the --trace file")
	command.AddChoice(cmd, &opts.output, "output", "o", "output format; yaml requires --dry-run", command.FormatName, command.FormatJSON, command.FormatYAML)
	command.Complete(cmd, "kubernetes-version", a.Complete.KubernetesVersions)
	command.Complete(cmd, "runtime", a.Complete.RuntimeNames)
	command.Complete(cmd, "oci-runtime", a.Complete.OciRuntimeNames)
	command.Complete(cmd, "addon", a.Complete.AddonNames)
	return cmd
}

func runCreate(ctx context.Context, a *app, opts *createOptions) error {
	if opts.output.Value == command.FormatYAML && !opts.dryRun {
		return command.BadInput("-o yaml requires --dry-run")
	}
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
	options := create.Options{Config: cfg, Wait: opts.wait, Retain: opts.retain, KeepReady: true, Kubeconfig: opts.kubeconfig, From: from, NewCA: opts.newCA}
	if opts.dryRun {
		return dryRun(ctx, a, env, options, opts.output.Value)
	}
	step = traceStep(ctx, "inotify")
	err = a.RaiseInotify(ctx)
	step.EndWith(err)
	if err != nil {
		return err
	}
	summary, err := create.Run(ctx, env, options)
	if err != nil {
		return err
	}
	return printSummary(a, summary, opts)
}

func printSummary(a *app, s *cluster.Summary, opts *createOptions) error {
	for _, note := range s.Notes {
		a.Reporter().Note("%s", note)
	}
	a.Reporter().Note("cluster %q with %s is ready after %s; try: %s",
		s.Name, plural(countNodes(s.Nodes), "node"), status.Short(s.Took), advice(s, opts.kubeconfig))
	return a.Print(opts.output.Value, s, s.Name)
}
