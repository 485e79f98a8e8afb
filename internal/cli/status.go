package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/ready"
)

// clusterStatus is one item of "status".
type clusterStatus struct {
	cluster.Info
	// Problems lists a lost quorum, the machines that are down, and the pods that are not ready.
	Problems ready.Problems `json:"problems,omitempty"`
}

func newStatusCmd(a *app) *cobra.Command {
	var name string
	var found []clusterStatus
	cmd := command.NewListCmd(a.App, &cobra.Command{Use: "status", Short: "Show the status of clusters, and what is not ready in them"},
		func(ctx context.Context, env *cluster.Env) (_ []clusterStatus, err error) {
			found, err = listStatuses(ctx, env, name)
			return found, err
		}, statusTable)
	cmd.PostRun = func(*cobra.Command, []string) { reportProblems(a, found) }
	a.AddClusterArg(cmd, &name)
	cmd.Flag("cluster").Usage = "cluster name (default: all clusters)"
	return cmd
}

func listStatuses(ctx context.Context, env *cluster.Env, name string) ([]clusterStatus, error) {
	if name != "" {
		if _, err := cluster.Only(ctx, env, name); err != nil {
			return nil, err
		}
	}
	infos, err := clusterstate.List(ctx, env)
	infos = slices.DeleteFunc(infos, func(c cluster.Info) bool { return name != "" && c.Name != name })

	return xslices.ParallelMap(infos, func(info cluster.Info) clusterStatus {
		found := clusterStatus{Info: info}
		if state := clusterstate.State(info.State); state != clusterstate.Running && state != clusterstate.Degraded {
			return found
		}
		if c, err := cluster.Open(ctx, env, info.Name); err == nil { // it may have been deleted since
			found.Problems = ready.Diagnose(ctx, c)
		}
		return found
	}), err
}

func statusTable(all []clusterStatus) command.Table {
	return clusterTable(xslices.Map(all, func(s clusterStatus) cluster.Info { return s.Info }))
}

// reportProblems writes to stderr, so that the table stays the only output.
func reportProblems(a *app, all []clusterStatus) {
	const most = 10
	display := status.New(a.Screen())
	defer display.Close()

	for _, s := range all {
		for _, p := range s.Problems[:min(most, len(s.Problems))] {
			display.Note("%s: %s", s.Name, strings.Join(append([]string{p.Reason}, p.Hints...), "; "))
		}
		if len(s.Problems) > most {
			display.Note("%s: and %d more; -o json lists them", s.Name, len(s.Problems)-most)
		}
	}
}
