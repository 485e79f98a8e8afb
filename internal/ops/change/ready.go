package change

import (
	"cmp"
	"context"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/cluster/traffic"
)

// awaitReady ends a command that has booted or changed nodes. In the middle, awaitPods waits for the pods and
// their Services, which need the leaders. The work is done, so what is not ready causes only a warning.
func (c *Change) awaitReady(ctx context.Context, awaitPods func()) {
	if err := steps.InOrder(ctx, c.Refresh, c.Connect); err != nil {
		ready.Warn(ctx, c.Cluster, err)
		awaitPods()
		return
	}

	ready.ReleaseLeases(ctx, c.Cluster, ready.Elected...)
	if c.Kind.MovesPods() {
		ready.Warn(ctx, c.Cluster, ready.SpreadDNS(ctx, c.Cluster, status.Discard))
	}
	awaitPods()
	ready.Warn(ctx, c.Cluster, ready.Await(ctx, c.Cluster, status.Discard))
}

// AwaitReady ends a command that has changed nodes, and gives no verdict on the workloads.
func (c *Change) AwaitReady(ctx context.Context, step status.Step) error {
	var err error
	c.awaitReady(ctx, func() { err = traffic.AwaitOrWarn(ctx, c.Cluster, step) })
	return cmp.Or(err, context.Cause(ctx))
}
