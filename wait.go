package kluster

import (
	"context"

	"github.com/kluster-project/kluster/internal/ops/lifecycle"
)

// WaitReady blocks until all nodes are running and Ready, and all API servers respond. If a node
// fails but its container keeps running, Kubernetes may still report it Ready for up to 50 seconds.
func (c *Cluster) WaitReady(ctx context.Context) error {
	return markNotFound(lifecycle.WaitReady(ctx, c.engine.env, c.name))
}

// WaitNodeReady is like [Cluster.WaitReady] for a single node.
func (c *Cluster) WaitNodeReady(ctx context.Context, node string) error {
	return markNotFound(lifecycle.WaitReady(ctx, c.engine.env, c.name, node))
}

// WaitNodeNotReady blocks until Kubernetes no longer reports the node as Ready.
func (c *Cluster) WaitNodeNotReady(ctx context.Context, node string) error {
	return markNotFound(lifecycle.WaitNotReady(ctx, c.engine.env, c.name, node))
}

// WaitGone blocks until all of the cluster's resources are gone from the container engine.
func (c *Cluster) WaitGone(ctx context.Context) error {
	return lifecycle.WaitGone(ctx, c.engine.env, c.name)
}
