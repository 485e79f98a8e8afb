package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/kubeconfig"
	"github.com/kluster-project/kluster/internal/naming"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Only gives name, which must exist. When name is "" it is the only cluster there is, else
// the one that kubectl would talk to.
func (m *Manager) Only(ctx context.Context, name string) (string, error) {
	names, err := m.Names(ctx)
	if err != nil {
		return "", err
	}
	switch {
	case name != "" && slices.Contains(names, name):
		return name, nil
	case name != "":
		return "", &NotFoundError{Kind: "cluster", Name: name, Known: names}
	case len(names) == 1:
		return names[0], nil
	case len(names) == 0:
		return "", &NotFoundError{Kind: "cluster"}
	}
	current := kubeconfig.Current(UsualKubeconfigs(""))
	for _, n := range names {
		if !slices.Contains(m.contextsOf(n), current) {
			continue
		}
		if _, f, err := m.MachinesOf(ctx, n); err == nil && m.ContextOf(f.Naming, n) == current {
			return n, nil
		}
	}
	return "", failure.New(fmt.Sprintf("there are %d clusters: %s", len(names), strings.Join(names, ", ")), failure.Exit(failure.CodeUsage),
		failure.Hint("choose one with --cluster NAME, or for all commands with: kubectl config use-context %s", m.ContextOf(naming.Kluster, "NAME")))
}

// Exec runs a command in a node of a cluster.
func (m *Manager) Exec(ctx context.Context, cluster, node string, cmd provider.Command) error {
	n, err := m.Machine(ctx, cluster, node)
	if err != nil {
		return err
	}
	return m.Provider.Exec(ctx, n.ID, cmd)
}

// KubernetesVersion is the one that a cluster has. Nothing is asked of its API.
func (m *Manager) KubernetesVersion(ctx context.Context, cluster string) (string, error) {
	_, f, err := m.MachinesOf(ctx, cluster)
	return f.Kubernetes, err
}

// ControlPlane names a running control plane of a cluster.
func (m *Manager) ControlPlane(ctx context.Context, cluster string) (string, error) {
	nodes, err := m.Provider.Nodes(ctx, provider.Selector{
		nodespec.LabelCluster: cluster, nodespec.LabelRole: string(nodespec.RoleControlPlane),
	})
	if err != nil {
		return "", err
	}
	for _, n := range nodes {
		if n.State == provider.StateRunning {
			return n.Name, nil
		}
	}
	return "", UnfitError(fmt.Errorf("no control plane of cluster %q is running", cluster), "start one: kluster start %s", cluster)
}

// Machine finds a machine of a cluster by its name.
func (m *Manager) Machine(ctx context.Context, cluster, name string) (provider.Node, error) {
	nodes, err := m.Machines(ctx, cluster)
	if err != nil {
		return provider.Node{}, err
	}
	var known []string
	for _, n := range nodes {
		if n.Name == name {
			return n, nil
		}
		known = append(known, n.Name)
	}
	return provider.Node{}, &NotFoundError{Kind: "node", Name: name, Known: known}
}
