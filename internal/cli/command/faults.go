package command

import (
	"context"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/fault"
)

// faultsTimeout keeps an unresponsive node from delaying the status of the others.
const faultsTimeout = 3 * time.Second

// FaultsByNode returns the kinds of a cluster's active faults, by node name. It omits nodes that do
// not respond; "kluster fault list" reports those.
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
