package ready

import (
	"context"
	"slices"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

// ListFaults prints a line for each fault that is active in a node.
var ListFaults = []string{"find", faultspec.StateDir, "-name", "*.json"}

// unlessFaulty excuses a check of the network while the user injects a fault, which may cut any connection.
func (c checker) unlessFaulty(run check) check {
	return func(ctx context.Context) error {
		err := run(ctx)
		if err != nil && c.hasFault(ctx) {
			return nil
		}
		return err
	}
}

func (c checker) hasFault(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.InspectTimeout) // the check may have timed out
	defer cancel()

	isFaulty := func(n cluster.Node) bool {
		files, _ := n.Output(ctx, ListFaults...) // fails until the node has had a fault
		return files != ""
	}
	return slices.Contains(xslices.ParallelMap(xslices.Filter(c.Machines, cluster.Node.IsRunning), isFaulty), true)
}
