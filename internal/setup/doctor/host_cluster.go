package doctor

import (
	"context"
	"fmt"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/provider"
)

// ExamineHostCluster is like [Examine], but checks the cluster in which nodes run as pods.
func ExamineHostCluster(ctx context.Context, host Host) ([]Check, error) {
	e := examine(ctx, host)
	if e.engine == nil { // stop only if unreachable; after a permission error, the other checks are still useful
		return []Check{e.connection(ctx).named("host cluster")}, context.Cause(ctx)
	}
	h := e.engine.Abilities().HostCluster
	found := []Check{ok("%s at %s, context %s", e.info.Engine, e.info.Endpoint, h.Name()).named("host cluster")}
	found = append(found, xslices.Map(h.Examine(ctx), checkOf)...)
	return append(found, e.ranges(ctx, h).named("ranges"), e.builder().named("image builds")), context.Cause(ctx)
}

func (e *examination) ranges(ctx context.Context, h provider.HostCluster) finding {
	taken, err := h.Ranges(ctx)
	if err != nil {
		return finding{Fail, encode.FirstLine(err.Error()), "fix the failed checks above first"}
	}
	if free, err := e.host.FreeSubnets(nil, taken); err != nil || len(free) == 0 {
		return finding{Warn, fmt.Sprintf("all default node subnets overlap ranges in use: %v", taken), "set networking.nodeSubnet"}
	}
	return ok("%v in use; default subnets avoid these ranges, and custom subnets must too", taken)
}

func (e *examination) builder() finding {
	if why := provider.Lacks(e.engine.Abilities().Images); why != nil {
		return finding{Warn, why.Error(), "use node images that are already in a registry, and load images with `kluster load --archive`"}
	}
	return ok("on the local container engine")
}
