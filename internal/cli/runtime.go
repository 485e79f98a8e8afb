package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/runtimeswap"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

func newRuntimeCmd(a *app) *cobra.Command {
	return command.NewGroupCmd("runtime", "List and change the container runtimes of nodes",
		command.NewClusterListCmd(a.App, &cobra.Command{
			Use:     "list",
			Short:   "List each node's current and installed container runtimes",
			Example: "  kluster runtime list\n  kluster runtime list -o json",
		}, runtimeswap.List, runtimeTable),
		newRuntimeSwapCmd(a))
}

func runtimeTable(nodes []runtimeswap.NodeRuntime) command.Table {
	t := command.Table{Head: []string{"NODE", "RUNTIME", "OCI-RUNTIME", "RUNTIMES", "OCI-RUNTIMES"}, Optional: []string{"OCI-RUNTIMES", "RUNTIMES"}}
	for _, n := range nodes {
		t.Rows = append(t.Rows, []string{
			n.Node, cri.Text(n.Runtime, n.ChosenVersions), cri.Text(n.OCIRuntime, n.ChosenVersions),
			strings.Join(n.Runtimes, ","), command.OrDash(strings.Join(n.OCIRuntimes, ",")),
		})
	}
	return t
}
