package cluster

import (
	"context"
	"errors"
	"fmt"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
	"github.com/kluster-project/kluster/provider"
)

// Kubeconfig returns the cluster's admin kubeconfig, for use on the host.
func (c *Cluster) Kubeconfig(ctx context.Context) ([]byte, error) {
	server, err := c.reachServer(ctx)
	if err != nil {
		return nil, fmt.Errorf("cluster %q: %w", c.Name, err)
	}
	return c.kubeconfigFor(ctx, server)
}

// InternalKubeconfig is like Kubeconfig, for containers on the cluster's network.
func (c *Cluster) InternalKubeconfig(ctx context.Context) ([]byte, error) {
	server, err := InternalServer(c.Machines)
	if err != nil {
		return nil, fmt.Errorf("cluster %q: %w", c.Name, err)
	}
	return c.kubeconfigFor(ctx, server)
}

func (c *Cluster) kubeconfigFor(ctx context.Context, server string) ([]byte, error) {
	for _, n := range c.ControlPlanes() {
		conf, err := n.ReadFile(ctx, AdminConf)
		if errors.Is(err, provider.ErrNotFound) {
			continue // the node is being added and has not joined yet
		}
		if err != nil {
			return nil, err
		}
		f, _ := FactsOf(c.Machines) // on error, assume kluster's naming scheme
		return kubeconfig.Rewrite(conf, c.ContextOf(f.Naming, c.Name), server)
	}
	return nil, fmt.Errorf("cluster %q has no control plane", c.Name)
}

// ShareKubeconfig applies only to a cluster whose nodes run as pods. It stores the cluster's
// kubeconfig in the host cluster, so that other pods there can use it.
func (c *Cluster) ShareKubeconfig(ctx context.Context) error {
	balancer, exists := xslices.Find(c.Machines, Node.IsLoadBalancer)
	if c.HostCluster() == nil || !exists {
		return nil
	}
	conf, err := c.InternalKubeconfig(ctx)
	if err != nil {
		return err
	}
	return c.HostCluster().ShareKubeconfig(ctx, balancer.ID, conf)
}

// reachServer returns the URL at which this process can reach the API server. If necessary, it first
// joins the cluster's network or starts a port forward.
func (c *Cluster) reachServer(ctx context.Context) (string, error) {
	access, err := c.Provider.Access(ctx)
	if err != nil {
		return "", err
	}
	if err := JoinNetwork(ctx, c.Provider, NetworkOf(c.Machines), access); err != nil {
		return "", err
	}
	if err := KeepForward(ctx, c.Env, c.Machines, access); err != nil {
		return "", err
	}
	return ServerOf(c.Machines, access)
}

// JoinNetwork connects kluster's own container to the cluster's network, so that kluster can reach
// the API server. It does nothing if kluster is not running in a container.
func JoinNetwork(ctx context.Context, p provider.Provider, network string, from provider.Access) error {
	if from.Machine == "" {
		return nil
	}
	return p.Abilities().Connector.Connect(ctx, from.Machine, network, nil)
}
