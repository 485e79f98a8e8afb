package faultcmd

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/fault"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

func newFaultListCmd(a *app) *cobra.Command {
	return command.NewClusterListCmd(a.App, &cobra.Command{
		Use:     "list",
		Short:   "List active faults",
		Example: "  kluster fault list\n  kluster fault list -o json",
	}, listFaults, faultTable)
}

func listFaults(ctx context.Context, env *cluster.Env, name string) ([]faultspec.Active, error) {
	all, err := fault.List(ctx, env, name)
	for _, a := range all {
		fault.WarnUnaffected(env, a)
	}
	return all, err
}

func faultTable(all []faultspec.Active) command.Table {
	t := command.Table{Head: []string{"ID", "KIND", "NODES", "LEFT", "UNDO", "PARAMETERS", "PODS"}}
	for _, f := range all {
		t.Rows = append(t.Rows, []string{
			f.ID, string(f.Kind), command.OrDash(strings.Join(f.Nodes, ",")), status.Short(max(0, time.Until(f.Until))), "by " + string(f.Undo),
			command.OrDash(formatParams(f.Params)), command.OrDash(strings.Join(f.TargetPods, ",")),
		})
	}
	return t
}

// formatParams formats params sorted by name, such as "direction=in from=c-worker-1".
func formatParams(params map[string]string) string {
	var words []string
	for _, name := range slices.Sorted(maps.Keys(params)) {
		words = append(words, name+"="+params[name])
	}
	return strings.Join(words, " ")
}
