package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/naming"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/kube/kubeconfig"
	"github.com/kluster-project/kluster/provider"
)

// Only returns the name of the cluster to act on. If a name is given, that cluster must exist.
// Otherwise, the result is the single existing cluster. If several clusters exist, the current
// kubeconfig context selects one.
func (env *Env) Only(ctx context.Context, name string) (string, error) {
	names, err := env.Names(ctx)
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
	current := kubeconfig.Current(CandidateKubeconfigs(""))
	for _, n := range names {
		if !slices.Contains(env.contextsOf(n), current) {
			continue
		}
		if _, f, err := env.MachinesOf(ctx, n); err == nil && env.ContextOf(f.Naming, n) == current {
			return n, nil
		}
	}
	return "", failure.New(fmt.Sprintf("no cluster specified, and %d clusters exist: %s", len(names), strings.Join(names, ", ")), failure.Exit(failure.CodeUsage),
		failure.Hint("choose one with --cluster NAME, or set a default: kubectl config use-context %s", env.ContextOf(naming.Kluster, "NAME")))
}

// Exec runs a command in a node of a cluster.
func (env *Env) Exec(ctx context.Context, cluster, node string, cmd provider.Command) error {
	n, err := env.Machine(ctx, cluster, node)
	if err != nil {
		return err
	}
	return env.Provider.Exec(ctx, n.ID, cmd)
}

// KubernetesVersion returns a cluster's current Kubernetes version without calling its API server.
func (env *Env) KubernetesVersion(ctx context.Context, cluster string) (string, error) {
	_, f, err := env.MachinesOf(ctx, cluster)
	return f.Kubernetes, err
}

// ControlPlane returns the name of a running control plane of the cluster.
func (env *Env) ControlPlane(ctx context.Context, cluster string) (string, error) {
	nodes, err := env.Provider.Nodes(ctx, provider.Selector{
		nodespec.LabelCluster: cluster, nodespec.LabelRole: string(nodespec.RoleControlPlane),
	})
	if err != nil {
		return "", err
	}
	if n, ok := xslices.Find(nodes, isRunning); ok {
		return n.Name, nil
	}
	return "", PreconditionError(fmt.Errorf("no control plane of cluster %q is running", cluster), "start one: kluster start %s", cluster)
}

// Machine returns the cluster's machine with the given name.
func (env *Env) Machine(ctx context.Context, cluster, name string) (provider.Node, error) {
	nodes, err := env.Machines(ctx, cluster)
	if err != nil {
		return provider.Node{}, err
	}
	if n, ok := xslices.Find(nodes, func(n provider.Node) bool { return n.Name == name }); ok {
		return n, nil
	}
	return provider.Node{}, &NotFoundError{Kind: "node", Name: name, Known: NodeNames(nodes)}
}
