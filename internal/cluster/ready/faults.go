package ready

import (
	"context"
	"slices"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/provider"
)

// ListFaults prints a line for each fault that is active in a node.
var ListFaults = []string{"find", faultspec.StateDir, "-name", "*.json"}

// unlessFaulty excuses a check of the network while the user injects a fault, which may cut any connection.
func (c Cluster) unlessFaulty(run check) check {
	return func(ctx context.Context) error {
		err := run(ctx)
		if err != nil && c.hasFault(ctx) {
			return nil
		}
		return err
	}
}

func (c Cluster) hasFault(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.InspectTimeout) // the check may have timed out
	defer cancel()

	isFaulty := func(n provider.Node) bool {
		files, _ := innode.Output(ctx, c.Provider, n, ListFaults...) // fails until the node has had a fault
		return files != ""
	}
	return slices.Contains(xslices.ParallelMap(xslices.Filter(c.Machines, cluster.IsRunning), isFaulty), true)
}
