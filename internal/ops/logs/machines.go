package logs

import (
	"context"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/evidence/logdump"
	"github.com/kluster-project/kluster/provider"
)

// Machines describes machines for log collection, with their current container runtimes. For an
// unresponsive node, it uses the runtime that the node was created with.
func Machines(ctx context.Context, p provider.Provider, nodes []provider.Node) []logdump.Machine {
	machines := make([]logdump.Machine, len(nodes))
	for i, info := range cluster.DescribeLive(ctx, p, nodes) {
		machines[i] = logdump.Machine{Node: nodes[i], Role: info.Role}
		switch {
		case cluster.IsLoadBalancer(nodes[i]):
			machines[i].Config = []string{apiservers.BalancerKind(nodes[i]).File}
		case !cluster.IsRegistry(nodes[i]):
			runtime := info.LogRuntime()
			machines[i].Runtime = &runtime
		}
	}
	return machines
}
