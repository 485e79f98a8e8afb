// Package apiaccess connects the host to a cluster's API, with kubeconfigs, clients and port forwards.
package apiaccess

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Kubeconfig returns a cluster's kubeconfig for use on the host. If internal is true, the
// kubeconfig is for containers on the cluster's network instead.
func Kubeconfig(ctx context.Context, env *cluster.Env, clusterName string, internal bool) ([]byte, error) {
	nodes, err := env.Provider.Nodes(ctx, provider.Selector{nodespec.LabelCluster: clusterName})
	if err != nil {
		return nil, err
	}
	if len(nodes) == 0 {
		return nil, cluster.NoSuchCluster(ctx, env.Provider, clusterName)
	}
	var server string
	if internal {
		server, err = cluster.InternalServer(nodes)
	} else {
		server, err = reachServer(ctx, env, nodes)
	}
	if err != nil {
		return nil, fmt.Errorf("cluster %q: %w", clusterName, err)
	}
	for _, n := range xslices.Filter(nodes, cluster.IsControlPlane) {
		conf, err := innode.ReadFile(ctx, env.Provider, n.ID, cluster.AdminConf)
		if errors.Is(err, provider.ErrNotFound) {
			continue // the node is being added and has not joined yet
		}
		if err != nil {
			return nil, err
		}
		f, _ := cluster.FactsOf(nodes) // on error, assume kluster's naming scheme
		return kubeconfig.Rewrite(conf, env.ContextOf(f.Naming, clusterName), server)
	}
	return nil, fmt.Errorf("cluster %q has no control plane", clusterName)
}

// ShareKubeconfig applies only to a cluster whose nodes run as pods. It stores the cluster's
// kubeconfig in the host cluster, so that other pods there can use it.
func ShareKubeconfig(ctx context.Context, env *cluster.Env, clusterName string, machines []provider.Node) error {
	i := slices.IndexFunc(machines, cluster.IsLoadBalancer)
	if env.HostCluster() == nil || i < 0 {
		return nil
	}
	conf, err := Kubeconfig(ctx, env, clusterName, true)
	if err != nil {
		return err
	}
	return env.HostCluster().ShareKubeconfig(ctx, machines[i].ID, conf)
}

// reachServer returns the URL at which this process can reach the API server. If necessary, it first
// joins the cluster's network or starts a port forward.
func reachServer(ctx context.Context, env *cluster.Env, nodes []provider.Node) (string, error) {
	access, err := env.Provider.Access(ctx)
	if err != nil {
		return "", err
	}
	if err := JoinNetwork(ctx, env.Provider, cluster.NetworkOf(nodes), access); err != nil {
		return "", err
	}
	if err := KeepForward(ctx, env, nodes, access); err != nil {
		return "", err
	}
	return cluster.ServerOf(nodes, access)
}

// Clients returns clients that use the cluster's admin kubeconfig.
func Clients(ctx context.Context, env *cluster.Env, cluster string) (kubernetes.Interface, dynamic.Interface, error) {
	conf, err := Kubeconfig(ctx, env, cluster, false)
	if err != nil {
		return nil, nil, err
	}
	return env.Clients(conf)
}

// JoinNetwork connects kluster's own container to the cluster's network, so that kluster can reach
// the API server. It does nothing if kluster is not running in a container.
func JoinNetwork(ctx context.Context, p provider.Provider, network string, from provider.Access) error {
	if from.Machine == "" {
		return nil
	}
	return p.Abilities().Connector.Connect(ctx, from.Machine, network, nil)
}
