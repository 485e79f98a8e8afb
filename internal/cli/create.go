package cli

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/create"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/cri"
	"github.com/kluster-project/kluster/internal/status"
)

// createOptions are the flags of "create".
type createOptions struct {
	flags      config.Flags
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

const createLong = `Creates a cluster, waits until all nodes are Ready and pods can resolve names,
and merges the context kluster-NAME into your kubeconfig. A missing node image
is pulled or built first.

--nodes 1 gives one control plane, 2 a control plane and a worker, and 3 or more
three control planes that also run pods. --control-planes and --workers set each
number instead. A file (--config) sets everything else; kind's files work, too.

--from restores a snapshot (see "kluster snapshot") and waits for its pods. It
has the saved name, nodes and configuration, unless flags or a file give others.

--ephemeral is faster and lighter, for CI: etcd does not wait for the disk, and
container logs are short. A power cut may lose such a cluster.

--port 8080:80 leads port 8080 of this machine to port 80 of the cluster's first
Service of type LoadBalancer; "kluster port add" adds ports later.

--registry and --cache connect the cluster to a local registry and to
pull-through caches, which all clusters share (see "kluster registry").

--addon installs add-ons (see "kluster addon list"). If one fails, the cluster
stays. --cni picks the pod network (docs/networking.md).

--kubeadm-defaults turns off kluster's tuning (docs/differences.md).

--hardened enforces Pod Security "baseline", encrypts Secrets and verifies
kubelet certificates (docs/security.md). --privileged gives nodes every device
and capability of this machine, as kind does; most workloads do not need it.

--trace FILE writes when each step began and ended, as a Chrome trace.

A create that fails or is interrupted removes what it made, unless --retain is
given.`

const createExample = `  kluster create --nodes 3
  kluster create --name two --control-planes 1 --workers 2
  kluster create --runtime cri-o --oci-runtime crun
  kluster create --from base --name fork --nodes 1
  kluster create --addon metrics-server
  kluster create --nodes 3 --cni flannel
  kluster create --nodes 3 --port 8080:80 --port 8443:443
  kluster create --nodes 3 --dry-run -o yaml > cluster.yaml
  kluster create --config cluster.yaml
  kluster create --config - < kind.yaml`

func newCreateCmd(a *app, run func(context.Context, *app, *createOptions) error) *cobra.Command {
	opts := &createOptions{}
	var nodes, controlPlanes, workers int
	var build bool
	cmd := &cobra.Command{
		Use:     "create",
		Short:   "Create a cluster",
		Long:    createLong,
		Example: createExample,
		Args:    clusterWord(command.NoArgs),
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
			return a.traced(cmd.Context(), opts.trace, func(ctx context.Context) error { return run(ctx, a, opts) })
		},
	}
	f := cmd.Flags()
	f.StringVar(&opts.flags.Name, "name", "", "name of the cluster (default: the file's, else kluster)")
	f.IntVar(&nodes, "nodes", 0, "number of nodes (default 1); 3 or more: three control planes, and the rest workers")
	f.IntVar(&controlPlanes, "control-planes", 0, "number of control planes: 1, 3, 5 or 7")
	f.IntVar(&workers, "workers", 0, "number of workers")
	f.StringVarP(&opts.file, "config", "f", "", "configuration `FILE`, - for standard input")
	f.StringVar(&opts.flags.Image, "image", "", "node image (default: the one of the Kubernetes version)")
	a.AddFrom(cmd, &opts.from)
	f.BoolVar(&opts.newCA, "new-ca", false, "with --from: make new certificate authorities, so that no credentials of the saved cluster work")
	addFields(cmd, &opts.flags.Fields)
	f.BoolVar(&build, "build", false, "build the node image from source, the same as --image-from source")
	f.StringVar(&opts.flags.KubernetesVersion, "kubernetes-version", "", "Kubernetes version, such as v1.36.1, v1.36, stable or ci/latest (default: see kluster get versions)")
	f.StringVar(&opts.flags.Runtime, "runtime", "", "container runtime of all nodes: "+strings.Join(cri.Known(), ", ")+" (default: the file's, else "+cri.Default+")")
	f.StringVar(&opts.flags.OCIRuntime, "oci-runtime", "", "OCI runtime of all nodes: "+strings.Join(cri.OCINames(), ", ")+" (default: the file's, else runc)")
	f.StringArrayVar(&opts.flags.Mirrors, "registry-mirror", nil, "`REGISTRY=URL`: pull images of REGISTRY from URL first (repeatable)")
	f.StringSliceVar(&opts.flags.Addons, "addon", nil, "install this add-on (repeatable)")
	f.StringArrayVarP(&opts.flags.Ports, "port", "p", nil, "port of the host for Services of type LoadBalancer: `[ADDRESS:]HOSTPORT:PORT` (repeatable)")
	f.BoolVar(&opts.flags.Registry, "registry", false, "share the local registry: what is pushed to localhost:5001 can be used by that name")
	f.StringArrayVar(&opts.flags.Caches, "cache", nil, cacheUsage)
	f.StringArrayVar(&opts.flags.Set, "set", nil, "set a field of the configuration: `FIELD=VALUE`, such as networking.kubeProxyMode=nftables (repeatable)")
	f.StringVar(&opts.kubeconfig, "kubeconfig", "", "`FILE` to merge the context into (default: $KUBECONFIG or ~/.kube/config)")
	f.DurationVar(&opts.wait, "wait", defaultTimeout, "how long to wait for the cluster to be ready, once there is a node image")
	f.BoolVar(&opts.dryRun, "dry-run", false, "check everything and make nothing; with -o yaml print the whole configuration")
	f.BoolVar(&opts.retain, "retain", false, "keep the nodes of a failed create for debugging")
	f.StringVar(&opts.trace.Path, "trace", "", "write a trace of the create to `FILE`, for ui.perfetto.dev or chrome://tracing")
	command.AddForce(cmd, &opts.trace.Force, "the file of --trace")
	command.AddChoice(cmd, &opts.output, "output", "o", "output format; yaml is for --dry-run", command.FormatName, command.FormatJSON, command.FormatYAML)
	command.Complete(cmd, "kubernetes-version", a.KubernetesVersions)
	command.Complete(cmd, "runtime", a.RuntimeNames)
	command.Complete(cmd, "oci-runtime", a.OciRuntimeNames)
	command.Complete(cmd, "addon", a.AddonNames)
	return cmd
}

// clusterWord lets "cluster" stand before the arguments: people's fingers know
// "kind create cluster".
func clusterWord(args cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, words []string) error { return args(cmd, dropClusterWord(words)) }
}

func dropClusterWord(words []string) []string {
	if len(words) > 0 && words[0] == "cluster" {
		return words[1:]
	}
	return words
}

func runCreate(ctx context.Context, a *app, opts *createOptions) error {
	if opts.wait <= 0 {
		return command.BadInput("--wait %v: must be more than 0", opts.wait)
	}
	if opts.output.Value == command.FormatYAML && !opts.dryRun {
		return command.BadInput("-o yaml prints the configuration of --dry-run, which is missing")
	}
	from, err := a.OpenSnapshot(ctx, opts.from)
	if err != nil {
		return err
	}
	defer from.Close()
	step := stepOf(ctx, "configuration")
	cfg, err := a.ConfigFrom(from, opts.flags, opts.file)
	step.EndWith(err)
	if err != nil {
		return err
	}
	step = stepOf(ctx, "engine")
	clusters, err := a.Manager(ctx)
	step.EndWith(err)
	if err != nil {
		return err
	}
	options := create.Options{Config: cfg, Wait: opts.wait, Retain: opts.retain, KeepReady: true, Kubeconfig: opts.kubeconfig, From: from, NewCA: opts.newCA}
	if opts.dryRun {
		return a.dryRun(ctx, clusters, options, opts.output.Value)
	}
	step = stepOf(ctx, "inotify")
	err = a.RaiseInotify(ctx)
	step.EndWith(err)
	if err != nil {
		return err
	}
	summary, err := clusters.Create(ctx, options)
	if err != nil {
		return err
	}
	return a.printSummary(summary, opts)
}

func (a *app) printSummary(s *cluster.Summary, opts *createOptions) error {
	for _, note := range s.Notes {
		a.Reporter().Note("%s", note)
	}
	a.Reporter().Note("cluster %q with %s is ready after %s; try: %s",
		s.Name, nodesInWords(countNodes(s.Nodes)), status.Short(s.Took), advice(s, opts.kubeconfig))
	return a.Print(opts.output.Value, s, s.Name)
}
