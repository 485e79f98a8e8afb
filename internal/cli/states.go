package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
)

func allBut(refused ...clusterstate.State) []clusterstate.State {
	return slices.DeleteFunc(slices.Clone(clusterstate.States), func(s clusterstate.State) bool { return slices.Contains(refused, s) })
}

// Sets of cluster states in which a command may run.
var (
	// States for commands that always work or do not act on an existing cluster.
	anyState = clusterstate.States
	// States for commands that only read or write files in nodes. The nodes may be stopped.
	filesOnly = allBut(clusterstate.Creating)
	// States for commands that run a process in a node. Creating is included to allow debugging.
	someNode = allBut(clusterstate.Stopped, clusterstate.Paused)
	// States for commands that need running nodes, but not the API server.
	liveNodes = allBut(clusterstate.Stopping, clusterstate.Stopped, clusterstate.Paused)
	// States for commands that need the API server.
	usesAPI = []clusterstate.State{clusterstate.Running, clusterstate.Degraded, clusterstate.Incomplete, clusterstate.Locked}
	// States for commands that take the cluster lock and need the API server.
	changes = []clusterstate.State{clusterstate.Running, clusterstate.Degraded}
	// States for commands that work without etcd quorum, or tell the user how to restore quorum.
	repairs = []clusterstate.State{clusterstate.Running, clusterstate.Degraded, clusterstate.Unreachable}
	// States for commands that stop or start nodes.
	power = allBut(clusterstate.Creating, clusterstate.Locked)
	// States for "resume" and "node reboot", which cannot act on a stopped cluster.
	powerUnlessStopped = allBut(clusterstate.Creating, clusterstate.Locked, clusterstate.Stopping, clusterstate.Stopped)
)

// accepted maps each command to the cluster states in which it may run. command.App rejects any
// other state before the command changes anything. docs/states.md shows the same table to users.
var accepted = map[string][]clusterstate.State{
	"addon install": usesAPI, "addon uninstall": usesAPI, "addon list": usesAPI,
	"build node-image": anyState,
	"bundle load":      anyState, "bundle push": anyState, "bundle save": anyState,
	"certs renew":  repairs,
	"checkpoint":   {clusterstate.Running, clusterstate.Degraded, clusterstate.Locked}, // --list needs no lock
	"checkpoint *": changes, "checkpoint list": {clusterstate.Running, clusterstate.Degraded, clusterstate.Locked},
	"diff": usesAPI, "reset": repairs,
	"crashes":        someNode,
	"component list": filesOnly, "component *": repairs,
	"debug":       repairs,
	"create":      anyState, // create itself rejects a name that is in use
	"delete":      anyState, // delete checks the lock itself, because it may preempt some operations
	"doctor":      anyState,
	"e2e compare": anyState, "e2e matrix": anyState,
	"e2e run":     allBut(clusterstate.Creating, clusterstate.Stopping, clusterstate.Stopped, clusterstate.Paused), // its preflight check diagnoses API server problems
	"exec":        someNode,
	"export logs": anyState, "export kubeconfig": filesOnly,
	"fault clear": anyState, "fault guard": anyState, "fault list": anyState,
	"fault *":      liveNodes,
	"forward":      anyState,
	"get clusters": anyState, "get images": anyState, "get nodes": anyState, "get versions": anyState,
	"get kubeconfig": filesOnly,
	"kind":           anyState, // the kind command may only exit with status 0 or 1
	"kubectl":        liveNodes,
	"list":           anyState, "status": anyState, "node list": anyState,
	"load":     liveNodes,
	"logs":     anyState,
	"node add": changes, "node remove": repairs,
	"node reboot":  powerUnlessStopped,
	"node restart": power, "node start": power, "node stop": power,
	"pause": power, "resume": powerUnlessStopped,
	"restart": power, "start": power, "stop": power,
	"pool *":   anyState, // a lease resets or replaces a cluster in any state
	"port add": repairs, "port list": filesOnly, "port remove": power,
	"prune":            anyState,
	"registry connect": filesOnly, "registry credentials": filesOnly, "registry disconnect": filesOnly,
	"registry create": anyState, "registry delete": anyState, "registry list": anyState,
	"runtime list": filesOnly, "runtime swap": changes,
	"snapshot delete": anyState, "snapshot inspect": anyState, "snapshot list": anyState,
	"snapshot save": changes, "snapshot restore": repairs,
	"top":     anyState,
	"upgrade": changes,
	"version": anyState,
}

// acceptedBy returns the cluster states in which cmd may run. It looks up cmd in the accepted map,
// and then the wildcard entry of its group ("GROUP *"). It returns nil if neither entry exists.
func acceptedBy(cmd *cobra.Command) []clusterstate.State {
	path := pathOf(cmd)
	if states, ok := accepted[path]; ok {
		return states
	}
	group, _, _ := strings.Cut(path, " ")
	return accepted[group+" *"]
}
