package reset

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// changedFiles returns a node's configuration files that differ, except those that the user mounted.
func (g goal) changedFiles(n nodeState) []agentapi.File {
	return xslices.Filter(n.config.Changed(g.id), func(f agentapi.File) bool { return !g.mounts.Overlap(f.Path) })
}

func (g goal) needsRepair(n nodeState) bool {
	return len(n.StoppedUnits)+len(g.changedFiles(n)) > 0
}

func fileChange(node string, f agentapi.File) Change {
	return Change{Type: changeType(f.Saved, f.Exists), Kind: FileKind, Name: node + ":" + f.Path}
}

// nodeChanges returns the changed files and the stopped units of the nodes that were seen.
func (g goal) nodeChanges(seen *observation) []Change {
	var changes []Change
	for node, n := range seen.nodes {
		for _, f := range g.changedFiles(n) {
			changes = append(changes, fileChange(node, f))
		}
		for _, unit := range n.StoppedUnits {
			changes = append(changes, Change{Type: Changed, Kind: unitKind, Name: node + ":" + unit, Fields: []string{"not running"}})
		}
	}
	return changes
}

func (r *reset) hasBrokenNodes() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(r.seen.nodes)), r.goal.needsRepair)
}

func (r *reset) repairNodes(ctx context.Context) error {
	r.goal.extendForNodes(&r.plan, r.seen)
	err := xslices.Parallel(ctx, r.target.nodes, func(ctx context.Context, n apiservers.Member) error {
		found := r.seen.nodes[n.Name]
		if !r.goal.needsRepair(found) {
			return nil
		}
		paths := xslices.Map(r.goal.changedFiles(found), func(f agentapi.File) string { return f.Path })
		return r.target.onNode(ctx, n, agentapi.StepRepairConfig.With(agentapi.RepairConfig{ID: r.goal.id, Paths: paths}))
	})
	if err != nil {
		return failure.With(fmt.Errorf("cannot repair node %w", err), logsHint(r.target.Name))
	}
	return r.look(ctx)
}
