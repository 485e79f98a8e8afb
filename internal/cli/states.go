package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cluster"
)

func allBut(refused ...cluster.State) []cluster.State {
	return slices.DeleteFunc(slices.Clone(cluster.States), func(s cluster.State) bool { return slices.Contains(refused, s) })
}

// Sets of states that commands share.
var (
	// anyState is also for commands that take no existing cluster.
	anyState = cluster.States
	// filesOnly commands read or write the nodes' files, which works while they are stopped.
	filesOnly = allBut(cluster.Creating)
	// someNode commands run something in a node, also to debug a create.
	someNode = allBut(cluster.Stopped, cluster.Paused)
	// liveNodes commands need nodes that keep running, but not the API.
	liveNodes = allBut(cluster.Stopping, cluster.Stopped, cluster.Paused)
	usesAPI   = []cluster.State{cluster.Running, cluster.Degraded, cluster.Incomplete, cluster.Locked}
	changes   = []cluster.State{cluster.Running, cluster.Degraded}
	// repairs also work without a quorum, or say how to get one back.
	repairs    = []cluster.State{cluster.Running, cluster.Degraded, cluster.Unreachable}
	power      = allBut(cluster.Creating, cluster.Locked)
	powerWhile = allBut(cluster.Creating, cluster.Locked, cluster.Stopping, cluster.Stopped)
)

// accepted lists the cluster states that each command accepts. command.App refuses the others
// before the command does anything. docs/clusters.md has the table for users.
var accepted = map[string][]cluster.State{
	"addon install": usesAPI, "addon uninstall": usesAPI, "addon list": usesAPI,
	"build node-image": anyState,
	"bundle load":      anyState, "bundle push": anyState, "bundle save": anyState,
	"certs renew": repairs,
	"create":      anyState, // it refuses a name that is in use
	"delete":      anyState, // it checks the lock itself: some changes yield to it
	"doctor":      anyState,
	"e2e compare": anyState, "e2e matrix": anyState,
	"e2e run":     allBut(cluster.Creating, cluster.Stopping, cluster.Stopped, cluster.Paused), // its preflight diagnoses the API
	"exec":        someNode,
	"export logs": anyState,
	"fault clear": anyState, "fault guard": anyState, "fault list": anyState,
	"fault *":      liveNodes,
	"forward":      anyState,
	"get clusters": anyState, "get images": anyState, "get nodes": anyState, "get versions": anyState,
	"get kubeconfig": filesOnly,
	"kind":           anyState, // kind's exit statuses are 0 and 1
	"kubectl":        liveNodes,
	"load":           liveNodes,
	"logs":           anyState,
	"node add":       changes, "node remove": repairs,
	"node reboot":  powerWhile,
	"node restart": power, "node start": power, "node stop": power,
	"pause": power, "resume": powerWhile,
	"restart": power, "start": power, "stop": power,
	"port add": repairs, "port list": filesOnly, "port remove": power,
	"prune":            anyState,
	"registry connect": filesOnly, "registry credentials": filesOnly, "registry disconnect": filesOnly,
	"registry create": anyState, "registry delete": anyState, "registry list": anyState,
	"runtime list": filesOnly, "runtime swap": changes,
	"snapshot delete": anyState, "snapshot inspect": anyState, "snapshot list": anyState,
	"snapshot save": changes,
	"top":           anyState,
	"upgrade":       changes,
	"version":       anyState,
}

// acceptedBy returns a command's row, or its group's row "GROUP *". It is nil if there is none.
func acceptedBy(cmd *cobra.Command) []cluster.State {
	_, path, _ := strings.Cut(cmd.CommandPath(), " ")
	if states, ok := accepted[path]; ok {
		return states
	}
	group, _, _ := strings.Cut(path, " ")
	return accepted[group+" *"]
}
