package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/cri"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// NodeConf is the configuration that a node boots with, whether it runs or not. A swap of its
// container runtime changes it, and labels cannot change.
func (m *Manager) NodeConf(ctx context.Context, n provider.Node) (nodespec.Node, error) {
	data, err := m.ReadFile(ctx, n.ID, nodespec.NodeFile)
	if err != nil {
		return nodespec.Node{}, fmt.Errorf("reading the configuration of %s: %w", n.Name, err)
	}
	var node nodespec.Node
	if err := json.Unmarshal(data, &node); err != nil {
		return nodespec.Node{}, fmt.Errorf("reading %s of %s: %w", nodespec.NodeFile, n.Name, err)
	}
	return node, nil
}

// Brought is what a node holds, running or not, if something was brought to it since it was
// made; else the error is provider.ErrNotFound.
func (m *Manager) Brought(ctx context.Context, n provider.Node) (nodespec.Manifest, error) {
	var now nodespec.Manifest
	text, err := m.ReadFile(ctx, n.ID, nodespec.ManifestFile)
	if err != nil {
		return now, fmt.Errorf("reading what %s holds: %w", n.Name, err)
	}
	if err := json.Unmarshal(text, &now); err != nil {
		return now, fmt.Errorf("reading %s of %s: %w", nodespec.ManifestFile, n.Name, err)
	}
	return now, nil
}

// versionOf is the version of the kubelet that a node has now, or was made with if it does not
// say; "" if that is not known. On a control plane it is the cluster's.
func (m *Manager) versionOf(ctx context.Context, n provider.Node) string {
	if now, err := m.Brought(ctx, n); err == nil {
		return KubeletOf(now)
	}
	return n.Labels[nodespec.LabelKubernetes]
}

// KubeletOf is the version of the kubelet in a node, which on a worker may be older than that
// of the container images there.
func KubeletOf(holds nodespec.Manifest) string {
	i := slices.IndexFunc(holds.Components, func(c nodespec.ComponentRecord) bool { return c.Name == "kubelet" })
	if i < 0 {
		return holds.Kubernetes
	}
	// A user's own kubelet may have any version, or none.
	kubelet := holds.Components[i]
	kubelet.Version = nodespec.Release(kubelet.Version)
	if strings.HasPrefix(kubelet.Source, "release ") || semver.Canonical(kubelet.Version) == kubelet.Version && semver.Prerelease(kubelet.Version) == "" {
		return kubelet.Version
	}
	return holds.Kubernetes
}

// RuntimeOf is the container runtime that a node has now.
func (m *Manager) RuntimeOf(ctx context.Context, n provider.Node) (cri.Runtime, error) {
	nodeConf, err := m.NodeConf(ctx, n)
	if errors.Is(err, provider.ErrNotFound) {
		return FirstRuntimeOf(n)
	}
	if err != nil {
		return cri.Runtime{}, err
	}
	return cri.Get(nodeConf.Runtime)
}

// FirstRuntimeOf is the container runtime that a node was made with, from its label.
func FirstRuntimeOf(n provider.Node) (cri.Runtime, error) {
	f, err := FactsOf([]provider.Node{n})
	if err != nil {
		return cri.Runtime{}, err
	}
	return cri.Get(f.Runtime)
}

// NodesNow is Nodes with the Kubernetes and the container runtimes that they have now, which
// takes a look into each; of one that does not answer it is what it was made with.
func (m *Manager) NodesNow(ctx context.Context, name string) ([]NodeInfo, error) {
	nodes, err := m.Existing(ctx, name)
	if err != nil {
		return nil, err
	}
	return m.DescribeNow(ctx, nodes), nil
}

// DescribeNow is Describe with what nodes have at this moment.
func (m *Manager) DescribeNow(ctx context.Context, nodes []provider.Node) []NodeInfo {
	ctx, cancel := context.WithTimeout(ctx, LookTime)
	defer cancel()
	infos := make([]NodeInfo, len(nodes))
	var looks sync.WaitGroup
	for i, n := range nodes {
		infos[i] = Describe(n)
		if IsLoadBalancer(n) {
			continue
		}
		looks.Go(func() {
			if runtime, err := m.RuntimeOf(ctx, n); err == nil {
				infos[i].Runtime = runtime.Name
			}
			infos[i].Kubernetes = m.versionOf(ctx, n)
		})
	}
	looks.Wait()
	return infos
}

// RuntimesOf names the container runtimes of machines, each once, with commas.
func RuntimesOf(machines []NodeInfo) string {
	var names []string
	for _, n := range machines {
		if n.Runtime != "" {
			names = append(names, n.Runtime)
		}
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ",")
}

// PullSecrets is where a kubelet looks for credentials of registries, in the form of the
// docker command's configuration. It gives them to whatever runtime pulls, and reads
// them again every five minutes. The folder is a volume: no image of a node holds it.
const PullSecrets = "/var/lib/kubelet/config.json"
