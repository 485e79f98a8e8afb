package command

import (
	"context"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/fault"
)

// faultsTimeout limits the query for faults, so that an unresponsive node does not delay the
// output.
const faultsTimeout = 3 * time.Second

// FaultsByNode maps each node name to the kinds of fault that are active on that node. It omits
// unresponsive nodes, which "kluster fault list" reports.
func FaultsByNode(ctx context.Context, env *cluster.Env, name string) map[string][]string {
	ctx, cancel := context.WithTimeout(ctx, faultsTimeout)
	defer cancel()
	faults, _ := fault.List(ctx, env, name)
	kinds := map[string][]string{}
	for _, f := range faults {
		for _, node := range f.Nodes {
			kinds[node] = append(kinds[node], string(f.Kind))
		}
	}
	return kinds
}
