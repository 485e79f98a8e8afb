package cli

import (
	"reflect"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// commonClusterFlags are those of addClusterFlags that help shows first.
var commonClusterFlags = []string{"nodes", "config", "kubernetes-version", "runtime", "addon", "load", "manifest", "chart"}

// addClusterFlags adds the flags that describe a new cluster. Call complete after they are parsed.
func addClusterFlags(a *app, cmd *cobra.Command, flags *clusterconfig.Flags, file *string) (complete func() error) {
	var nodes, controlPlanes, workers int
	f := cmd.Flags()
	f.IntVar(&nodes, "nodes", 0, "total number of nodes (default 1)")
	f.IntVar(&controlPlanes, "control-planes", 0, "number of control plane nodes; use 3 for high availability")
	f.IntVar(&workers, "workers", 0, "number of workers")
	f.StringVarP(file, "config", "f", "", "configuration `FILE`, or - for standard input")
	f.StringVar(&flags.Image, "image", "", "node image, pulled if missing (default: based on the Kubernetes version)")
	addFields(cmd, reflect.ValueOf(&flags.Fields).Elem())
	f.StringVar(&flags.KubernetesVersion, "kubernetes-version", "", "version, such as v1.36.1, v1.36, stable or ci/latest")
	f.StringVar(&flags.Runtime, "runtime", "",
		"container runtime, as NAME[@VERSION]: "+strings.Join(cri.Known(), ", ")+" (default: "+cri.Default+")")
	f.StringVar(&flags.OCIRuntime, "oci-runtime", "",
		"OCI runtime, as NAME[@VERSION]: "+strings.Join(cri.OCINames(), ", ")+" (default: runc)")
	f.StringArrayVar(&flags.Mirrors, "registry-mirror", nil, "registry mirror, as `REGISTRY=URL` (repeatable)")
	f.StringSliceVar(&flags.Addons, "addon", nil, "add-on to install (repeatable)")
	f.StringArrayVar(&flags.Load, "load", nil, "`IMAGE` or image archive to load into the nodes (repeatable)")
	f.StringArrayVar(&flags.Manifests, "manifest", nil, "`PATH` of a manifest, directory or kustomization to apply (repeatable)")
	f.StringArrayVar(&flags.Charts, "chart", nil, "Helm chart to install, as `[RELEASE=]CHART` (repeatable)")
	f.StringArrayVarP(&flags.Ports, "port", "p", nil, "forward `[ADDRESS:]HOSTPORT:PORT` to a Service (repeatable)")
	f.StringArrayVar(&flags.Devices, "device", nil, "host `DEVICE` for all nodes and their pods: a path or a CDI name (repeatable)")
	f.BoolVar(&flags.Registry, "registry", false, "connect to the local registry at localhost:5001")
	f.StringArrayVar(&flags.Caches, "cache", nil, cacheUsage)
	f.StringArrayVar(&flags.Set, "set", nil, "set `FIELD=VALUE`, such as networking.kubeProxyMode=nftables (repeatable)")
	command.Complete(cmd, "kubernetes-version", a.Complete.KubernetesVersions)
	command.Complete(cmd, "runtime", a.Complete.RuntimeNames)
	command.Complete(cmd, "oci-runtime", a.Complete.OciRuntimeNames)
	command.Complete(cmd, "addon", a.Complete.AddonNames)
	return func() error {
		flags.Nodes = command.Given(cmd, "nodes", &nodes)
		flags.ControlPlanes = command.Given(cmd, "control-planes", &controlPlanes)
		flags.Workers = command.Given(cmd, "workers", &workers)
		return command.CheckSet(cmd, *flags)
	}
}
