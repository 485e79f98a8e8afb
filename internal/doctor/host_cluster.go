package doctor

import (
	"context"
	"fmt"

	"github.com/kluster-project/kluster/provider"
)

// ExamineHostCluster is Examine for clusters whose nodes are pods.
func ExamineHostCluster(ctx context.Context, host Host) ([]Check, error) {
	e := examine(ctx, host)
	if e.engine == nil { // with too few rights there is more to say
		return []Check{e.reach(ctx).named("host cluster")}, context.Cause(ctx)
	}
	h := e.engine.Abilities().HostCluster
	found := []Check{ok("%s at %s, context %s", e.info.Engine, e.info.Endpoint, h.Name()).named("host cluster")}
	for _, f := range h.Examine(ctx) {
		level := OK
		if f.Fatal {
			level = Fail
		} else if f.Advice != "" {
			level = Warn
		}
		found = append(found, finding{level, firstLine(f.Found), f.Advice}.named(f.Name))
	}
	return append(found, e.ranges(ctx, h).named("ranges"), e.builder().named("image builds")), context.Cause(ctx)
}

func (e *examination) ranges(ctx context.Context, h provider.HostCluster) finding {
	taken, err := h.Ranges(ctx)
	if err != nil {
		return finding{Fail, firstLine(err.Error()), "mend the checks above first"}
	}
	if free, err := e.host.FreeSubnets(nil, taken); err != nil || len(free) == 0 {
		return finding{Warn, fmt.Sprintf("%v leave nodes none of their usual subnets", taken), "set networking.nodeSubnet"}
	}
	return ok("%v are taken; default subnets keep off them, and yours must", taken)
}

func (e *examination) builder() finding {
	if why := provider.Lacks(e.engine.Abilities().Images); why != nil {
		return finding{Warn, why.Error(), "use node images that a registry has already, and kluster load --archive"}
	}
	return ok("by the engine of this machine")
}
