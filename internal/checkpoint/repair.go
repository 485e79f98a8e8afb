package checkpoint

import (
	"context"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/nodeconfig"
)

// changedFiles returns a node's configuration files that differ, except those that the user mounted.
func (g goal) changedFiles(n nodeState) []nodeconfig.File {
	return xslices.Filter(n.config.Changed(g.configID), func(f nodeconfig.File) bool { return !g.mounts.Overlap(f.Path) })
}

func (g goal) needsRepair(n nodeState) bool {
	return len(n.config.StoppedUnits)+len(g.changedFiles(n)) > 0
}

func fileChange(node string, f nodeconfig.File) Change {
	return Change{Type: changeType(f.Saved, f.Exists), Kind: FileKind, Name: node + ":" + f.Path}
}

// nodeChanges returns the changed files and the stopped units of the nodes that were seen.
func (g goal) nodeChanges(seen *observation) []Change {
	var changes []Change
	for node, n := range seen.nodes {
		for _, f := range g.changedFiles(n) {
			changes = append(changes, fileChange(node, f))
		}
		for _, unit := range n.config.StoppedUnits {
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
		paths := xslices.Map(r.goal.changedFiles(found), func(f nodeconfig.File) string { return f.Path })
		return nodeconfig.Repair(ctx, r.target.Provider, n.Node, r.goal.configID, paths)
	})
	if err != nil {
		return failure.With(err, logsHint(r.target.name))
	}
	return r.look(ctx)
}
