package cluster

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// NameVariable holds the cluster's name for the commands that kluster runs.
const NameVariable = "KLUSTER_CLUSTER"

// Only returns the name of the cluster to act on. If a name is given, that cluster must exist.
// Otherwise, the result is the single existing cluster. If several clusters exist, the current
// kubeconfig context selects one, or else NameVariable.
func Only(ctx context.Context, env *Env, name string) (string, error) {
	names, err := Names(ctx, env)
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
		if !slices.Contains(env.ContextsOf(n), current) {
			continue
		}
		machines, _ := Machines(ctx, env, n) // without machines, it has no facts either
		if f, err := FactsOf(machines); err == nil && env.ContextOf(f.Naming, n) == current {
			return n, nil
		}
	}
	if name := os.Getenv(NameVariable); slices.Contains(names, name) {
		return name, nil
	}
	return "", failure.New(fmt.Sprintf("no cluster specified, and %d clusters exist: %s", len(names), strings.Join(names, ", ")), failure.Exit(failure.CodeUsage),
		failure.Hint("choose one with --cluster NAME, or set a default: kubectl config use-context %s", env.ContextOf(naming.Kluster, "NAME")))
}

// Exec runs a command in a node of a cluster.
func Exec(ctx context.Context, env *Env, cluster, node string, cmd provider.Command) error {
	n, err := Machine(ctx, env, cluster, node)
	if err != nil {
		return err
	}
	if err := RequireRunning(n); err != nil {
		return err
	}
	return n.Exec(ctx, cmd)
}

// KubernetesVersion returns a cluster's current Kubernetes version without calling its API server.
func KubernetesVersion(ctx context.Context, env *Env, cluster string) (string, error) {
	c, err := Open(ctx, env, cluster)
	if err != nil {
		return "", err
	}
	f, err := c.Facts(ctx)
	return f.Kubernetes, err
}

// ControlPlane returns the name of a running control plane of the cluster. It prefers one whose API server
// is ready, because a partitioned node would give outdated answers or none.
func ControlPlane(ctx context.Context, env *Env, cluster string) (string, error) {
	nodes, err := env.Select(ctx, provider.Selector{
		nodespec.LabelCluster: cluster, nodespec.LabelRole: string(nodespec.RoleControlPlane),
	})
	if err != nil {
		return "", err
	}
	running := xslices.Filter(nodes, Node.IsRunning)
	if len(running) == 0 {
		return "", PreconditionError(fmt.Errorf("no control plane of cluster %q is running", cluster), "start one: kluster start %s", cluster)
	}

	// curl starts much faster than kubectl.
	probe := []string{"curl", "-fsk", "--noproxy", "*", "--max-time", "2", "https://127.0.0.1:6443/readyz"}
	for _, n := range running {
		if len(running) == 1 || n.Run(ctx, probe...) == nil {
			return n.Name, nil
		}
	}
	return running[0].Name, nil
}

// Machine opens a cluster for one of its machines.
func Machine(ctx context.Context, env *Env, cluster, name string) (Node, error) {
	c, err := Open(ctx, env, cluster)
	if err != nil {
		return Node{}, err
	}
	return c.Machine(name)
}

// Kubeconfig opens a cluster for its kubeconfig. An internal one is for containers on the cluster's network.
func Kubeconfig(ctx context.Context, env *Env, cluster string, internal bool) ([]byte, error) {
	c, err := Open(ctx, env, cluster)
	if err != nil {
		return nil, err
	}
	if internal {
		return c.InternalKubeconfig(ctx)
	}
	return c.Kubeconfig(ctx)
}

// CandidateKubeconfigs returns the files that may hold a cluster's entry: the given path or, by
// default, all files that kubectl reads. Finding no files is not an error, because deleting a
// cluster must work without a kubeconfig.
func CandidateKubeconfigs(explicit string) []string {
	if explicit != "" {
		return []string{explicit}
	}
	paths, _ := kubeconfig.Paths(os.Getenv) // no home directory means no kubeconfig
	return paths
}
