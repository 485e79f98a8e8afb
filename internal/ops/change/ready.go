package change

import (
	"cmp"
	"context"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/cluster/traffic"
)

// Readiness returns the cluster with its machines' current states.
func (c *Cluster) Readiness(ctx context.Context) (ready.Cluster, error) {
	if err := c.Connect(ctx); err != nil {
		return ready.Cluster{Env: c.Env}, err
	}
	machines, err := cluster.Existing(ctx, c.Provider, c.Cluster)
	return ready.Cluster{Env: c.Env, Client: c.Client, Dynamic: c.Dynamic, Machines: machines}, err
}

// awaitReady ends a command that has booted or changed nodes. In the middle, awaitPods waits for the pods and
// their Services, which need the leaders. The work is done, so what is not ready causes only a warning.
func (c *Cluster) awaitReady(ctx context.Context, awaitPods func()) {
	now, err := c.Readiness(ctx)
	if err != nil {
		now.Warn(ctx, err)
		awaitPods()
		return
	}

	now.ReleaseLeases(ctx, ready.Elected...)
	if c.Kind.MovesPods() {
		now.Warn(ctx, now.SpreadDNS(ctx, status.Discard))
	}
	awaitPods()
	now.Warn(ctx, now.Await(ctx, status.Discard))
}

// AwaitReady ends a command that has changed nodes, and gives no verdict on the workloads.
func (c *Cluster) AwaitReady(ctx context.Context, step status.Step) error {
	var err error
	c.awaitReady(ctx, func() { err = traffic.AwaitOrWarn(ctx, c.Env, c.Cluster, step) })
	return cmp.Or(err, context.Cause(ctx))
}
