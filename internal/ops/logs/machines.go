package logs

import (
	"context"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/evidence/logdump"
)

// Machines describes machines for log collection, with their current container runtimes. For an
// unresponsive node, it uses the runtime that the node was created with.
func Machines(ctx context.Context, nodes []cluster.Node) []logdump.Machine {
	machines := make([]logdump.Machine, len(nodes))
	for i, info := range cluster.DescribeLive(ctx, nodes) {
		machines[i] = logdump.Machine{Node: nodes[i].Node, Role: info.Role}
		switch {
		case nodes[i].IsLoadBalancer():
			machines[i].Config = []string{apiservers.BalancerKind(nodes[i]).File}
		case !nodes[i].IsRegistry():
			runtime := info.LogRuntime()
			machines[i].Runtime = &runtime
		}
	}
	return machines
}
