package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/spec/changespec"
)

// Sets of cluster states in which a command may run.
var (
	// States for commands that always work or do not act on an existing cluster.
	anyState = clusterstate.States
	// States for commands that only read or write files in nodes. The nodes may be stopped.
	filesOnly = clusterstate.AllBut(clusterstate.Creating)
	// States for commands that run a process in a node. Creating is included to allow debugging.
	someNode = clusterstate.AllBut(clusterstate.Stopped, clusterstate.Paused)
	// States for commands that need running nodes, but not the API server.
	liveNodes = clusterstate.AllBut(clusterstate.Stopping, clusterstate.Stopped, clusterstate.Paused)
	// States for commands that need the API server.
	usesAPI = []clusterstate.State{clusterstate.Running, clusterstate.Degraded, clusterstate.Incomplete, clusterstate.Locked}
)

// changes maps the commands that lock a cluster to their row in changespec, which has their states.
var changes = map[string]changespec.Kind{
	"addon install": changespec.Addon, "addon uninstall": changespec.Addon,
	"certs renew": changespec.Certs, "checkpoint *": changespec.Checkpoint,
	"component *": changespec.Component, "component debug": changespec.Debug,
	"node add": changespec.Add, "node remove": changespec.Remove, "node reboot": changespec.Reboot,
	"node restart": changespec.Restart, "node start": changespec.Start, "node stop": changespec.Stop,
	"restart": changespec.Restart, "start": changespec.Start, "stop": changespec.Stop,
	"pause": changespec.Pause, "resume": changespec.Resume, "port add": changespec.Port,
	"reset": changespec.Reset, "snapshot restore": changespec.Reset, "snapshot save": changespec.Snapshot,
	"runtime swap": changespec.Swap, "upgrade": changespec.Upgrade,
}

func withChanges(states map[string][]clusterstate.State) map[string][]clusterstate.State {
	for command, kind := range changes {
		states[command] = clusterstate.For(kind)
	}
	return states
}

// accepted maps each command to the cluster states in which it may run. command.App rejects any
// other state before the command changes anything.
var accepted = withChanges(map[string][]clusterstate.State{
	"addon list":       usesAPI,
	"build node-image": anyState,
	"bundle load":      anyState, "bundle push": anyState, "bundle save": anyState,
	"checkpoint":      {clusterstate.Running, clusterstate.Degraded, clusterstate.Locked}, // --list needs no lock
	"checkpoint list": {clusterstate.Running, clusterstate.Degraded, clusterstate.Locked},
	"diff":            usesAPI,
	"crashes":         someNode,
	"component list":  filesOnly,
	"create":          anyState, // create itself rejects a name that is in use
	"delete":          anyState, // delete checks the lock itself, because it may preempt some operations
	"doctor":          anyState,
	"e2e compare":     anyState, "e2e matrix": anyState, "e2e merge": anyState,
	"e2e run":     clusterstate.AllBut(clusterstate.Creating, clusterstate.Stopping, clusterstate.Stopped, clusterstate.Paused), // its preflight check diagnoses API server problems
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
	"load":      liveNodes,
	"logs":      anyState,
	"pool *":    anyState, // a lease resets or replaces a cluster in any state
	"port list": filesOnly, "port remove": clusterstate.AllBut(clusterstate.Creating, clusterstate.Locked),
	"prune":            anyState,
	"registry connect": filesOnly, "registry credentials": filesOnly, "registry disconnect": filesOnly,
	"registry create": anyState, "registry delete": anyState, "registry list": anyState,
	"runtime list":    filesOnly,
	"snapshot delete": anyState, "snapshot inspect": anyState, "snapshot list": anyState,
	"top":     anyState,
	"version": anyState,
})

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
