package change

import (
	"context"
	"slices"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/spec/changespec"
)

// Releases without a record marked the node that they were swapping. This file reads those marks.

// addLegacyMarks adds the marked nodes to the record. Their software is unknown, so they can only be undone.
func (c *Change) addLegacyMarks(ctx context.Context) {
	nodes := c.Nodes()
	marks := xslices.ParallelMap(nodes, func(n cluster.Node) bool { return c.hasLegacyMark(ctx, n) })
	for i, n := range nodes {
		isRecorded := slices.ContainsFunc(c.record.unfinished(), func(other *NodeChange) bool { return other.Name == n.Name })
		if marks[i] && !isRecorded {
			c.record.Nodes = append(c.record.Nodes, &NodeChange{Name: n.Name, Command: changespec.Swap.Name, State: Changing})
		}
	}
}

// hasLegacyMark ignores errors, because the command itself reports a node that it cannot read.
func (c *Change) hasLegacyMark(ctx context.Context, n cluster.Node) bool {
	work, _ := clusterlock.Unfinished(ctx, n)
	isSwitching, _ := isSwappingVersions(ctx, n)
	return work == changespec.Swap.Name || isSwitching
}

func (c *Change) clearLegacyMark(ctx context.Context, n cluster.Node) error {
	work, _ := clusterlock.Unfinished(ctx, n)
	if work != changespec.Swap.Name {
		return nil
	}
	return clusterlock.MarkChanging(ctx, n, "")
}
