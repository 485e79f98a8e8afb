// Package runtimesettings tells the user about settings of a container runtime that have no effect.
package runtimesettings

import (
	"cmp"
	"context"
	"slices"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// mostKeys limits the keys of one file in a message. JSON has all.
const mostKeys = 8

// Describe names some keys of a file or a field.
func Describe(source string, keys []string) string {
	if len(keys) == 0 {
		return source
	}
	return source + " (" + status.Few(keys, mostKeys) + ")"
}

// ReportUnused warns of the settings that kluster overrides or the runtime ignores, and returns those of each node.
func ReportUnused(ctx context.Context, env *cluster.Env, nodes []cluster.Node) [][]agentapi.UnusedSetting {
	unused := xslices.ParallelMap(nodes, func(n cluster.Node) []agentapi.UnusedSetting {
		reply, err := agentclient.Try(ctx, n, agentapi.StepUnusedSettings)
		if err != nil && !agentclient.IsOutdated(err) && ctx.Err() == nil {
			env.Reporter.Note("warning: cannot check the runtime settings of %s: %v", n.Name, err)
		}
		return reply.UnusedSettings
	})

	for _, line := range xslices.Distinct(xslices.Map(slices.Concat(unused...), warningOf)) {
		env.Reporter.Note("%s", line)
	}
	return unused
}

func warningOf(s agentapi.UnusedSetting) string {
	if s.Override == "" {
		return "warning: " + cmp.Or(s.IgnoredBy, "containerd") + " ignores " + Describe(s.Source, s.Keys)
	}
	return "warning: kluster overrides " + Describe(s.Source, s.Keys) + ": " + s.Override
}
