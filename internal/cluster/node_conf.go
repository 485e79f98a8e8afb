package cluster

import (
	"context"
	"errors"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Config reads a node's boot configuration. The node need not be running. The configuration stays
// current after "kluster runtime swap", but the node's labels do not.
func (n Node) Config(ctx context.Context) (nodespec.Node, error) {
	return ReadJSON[nodespec.Node](ctx, n, nodespec.NodeFile, "the configuration of "+n.Name)
}

// InstalledManifest lists the components installed on a node, which need not be running. It returns
// provider.ErrNotFound if nothing was installed after the node was created.
func (n Node) InstalledManifest(ctx context.Context) (nodespec.Manifest, error) {
	return ReadJSON[nodespec.Manifest](ctx, n, nodespec.ManifestFile, "the component manifest of node "+n.Name)
}

// version returns a node's current kubelet version. On a control plane, this is also the
// cluster's version. The fallback is the version in the node's label, which may be empty.
func (n Node) version(ctx context.Context) string {
	if now, err := n.InstalledManifest(ctx); err == nil {
		return KubeletOf(now)
	}
	return n.Labels[nodespec.LabelKubernetes]
}

// KubeletOf returns the kubelet version from a node's list of installed components. On a worker, it
// may be older than manifest.Kubernetes, the version of the preloaded container images.
func KubeletOf(manifest nodespec.Manifest) string {
	i := slices.IndexFunc(manifest.Components, func(c nodespec.ComponentRecord) bool { return c.Name == "kubelet" })
	if i < 0 {
		return manifest.Kubernetes
	}
	// A user-supplied kubelet may have any version, or none.
	kubelet := manifest.Components[i]
	kubelet.Version = nodespec.Release(kubelet.Version)
	if strings.HasPrefix(kubelet.Source, "release ") || semver.Canonical(kubelet.Version) == kubelet.Version && semver.Prerelease(kubelet.Version) == "" {
		return kubelet.Version
	}
	return manifest.Kubernetes
}

// Runtime returns a node's current container runtime.
func (n Node) Runtime(ctx context.Context) (cri.Runtime, error) {
	nodeConf, err := n.Config(ctx)
	if errors.Is(err, provider.ErrNotFound) {
		return FirstRuntimeOf(n)
	}
	if err != nil {
		return cri.Runtime{}, err
	}
	return cri.Get(nodeConf.Runtime)
}

// FirstRuntimeOf returns the container runtime that a node was created with, from its label.
func FirstRuntimeOf(n Node) (cri.Runtime, error) {
	f, err := FactsOf([]Node{n})
	if err != nil {
		return cri.Runtime{}, err
	}
	return cri.Get(f.Runtime)
}

// LiveNodes is like Nodes but reads the current Kubernetes version and container runtime from each
// node. For an unresponsive node, it reports the values that the node was created with.
func LiveNodes(ctx context.Context, env *Env, name string) ([]NodeInfo, error) {
	nodes, err := existing(ctx, env, name)
	if err != nil {
		return nil, err
	}
	return DescribeLive(ctx, nodes), nil
}

// DescribeLive is like Describe but reads the current Kubernetes version and container runtime from
// each node.
func DescribeLive(ctx context.Context, nodes []Node) []NodeInfo {
	ctx, cancel := context.WithTimeout(ctx, InspectTimeout)
	defer cancel()
	return xslices.ParallelMap(nodes, func(n Node) NodeInfo {
		info := Describe(n)
		if n.IsLoadBalancer() {
			return info
		}
		if runtime, err := n.Runtime(ctx); err == nil {
			info.Runtime = runtime.Name
		}
		info.KubernetesVersion = n.version(ctx)
		replaced, _ := n.Replacements(ctx) // the node may not respond
		info.Replaced = ReplacedNames(replaced)
		return info
	})
}

// RuntimesOf returns the distinct container runtimes of machines, sorted and comma-separated.
func RuntimesOf(machines []NodeInfo) string {
	names := xslices.Map(machines, func(n NodeInfo) string { return n.Runtime })
	return strings.Join(sets.List(sets.New(names...).Delete("")), ",")
}

// PullSecrets is the path of the kubelet's registry credentials, in Docker's config.json format.
// The kubelet rereads the file every five minutes and passes the credentials to the runtime. The
// file is on a volume, so "docker commit" does not copy the credentials into an image.
const PullSecrets = "/var/lib/kubelet/config.json"

// AdminConf is the path of kubeadm's admin kubeconfig on every control plane.
const AdminConf = nodespec.AdminConf

// Record reads the configuration that the cluster was created with from a control plane node. The first
// releases did not store it, so the error may be provider.ErrNotFound.
func (n Node) Record(ctx context.Context) (clusterconfig.Record, error) {
	return ReadJSON[clusterconfig.Record](ctx, n, nodespec.RecordFile, "the cluster's configuration on "+n.Name)
}
