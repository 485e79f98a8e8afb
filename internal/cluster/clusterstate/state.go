// Package clusterstate tells which state a cluster is in, such as creating, running or stopped.
package clusterstate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// State is a cluster's lifecycle state. Each command accepts only certain states.
type State string

// Cluster states. They are mutually exclusive, except that Locked can be combined with another.
const (
	Creating   State = "creating"
	Incomplete State = "incomplete" // creation failed or was killed
	Running    State = "running"
	Degraded   State = "degraded" // some machines are not running
	// Unreachable means that some machines are down and the API is unavailable: either the machine
	// that publishes the API port is down, or etcd has lost quorum.
	Unreachable State = "unreachable"
	Stopping    State = "stopping"
	Stopped     State = "stopped"
	Paused      State = "paused"
	Locked      State = "locked" // another command is changing the cluster
)

// States lists all states.
var States = []State{Creating, Incomplete, Running, Degraded, Unreachable, Stopping, Stopped, Paused, Locked}

// AllBut returns all states except the given ones.
func AllBut(refused ...State) []State {
	return slices.DeleteFunc(slices.Clone(States), func(s State) bool { return slices.Contains(refused, s) })
}

// For returns the states in which a command may change a cluster.
func For(kind changespec.Kind) []State { return statesWith[kind.Needs] }

var statesWith = map[changespec.Needs][]State{
	changespec.NeedsAPI:        {Running, Degraded},
	changespec.NeedsAPIOnly:    {Running, Degraded, Incomplete},
	changespec.NeedsNodes:      {Running, Degraded, Unreachable},
	changespec.NeedsProcesses:  AllBut(Creating, Locked, Stopping, Stopped),
	changespec.NeedsContainers: AllBut(Creating, Locked),
}

// refusals holds the error text for each state: why a command cannot run, and a hint on what to do
// next.
var refusals = map[State]struct{ is, next string }{
	Incomplete:  {"incomplete: its creation failed or was interrupted", "create it again, or remove it: kluster delete %s"},
	Degraded:    {"degraded: some of its nodes are not running", "start them: kluster start %s"},
	Unreachable: {"degraded: its API is down because nodes are not running", "start them: kluster start %s"},
	Stopping:    {"stopping", "start it again: kluster start %s"},
	Stopped:     {"stopped", "start it: kluster start %s"},
	Paused:      {"paused", "resume it: kluster resume %s"},
}

// Check returns an error with exit status 4 unless the cluster is in an accepted state. The
// Running state is always accepted. CheckState makes as few provider calls as possible and never
// contacts the API server.
func Check(ctx context.Context, env *cluster.Env, name string, accepted []State) error {
	refuses := func(s State) bool { return s != Running && !slices.Contains(accepted, s) }
	if !slices.ContainsFunc(States, refuses) {
		return nil
	}
	all, err := env.Select(ctx, provider.Selector{nodespec.LabelCluster: name})
	if err != nil {
		return err
	}
	machines := xslices.Filter(all, cluster.Node.IsMachine)
	state := machineState(ctx, machines)
	if refuses(state) || refuses(Locked) { // check the lock first: its holder may change the state
		switch now, err := clusterlock.Underway(ctx, all); {
		case err != nil:
			return err
		case now != nil:
			return now
		}
	}
	if refuses(state) || refuses(Creating) || refuses(Incomplete) {
		switch create, by, err := StateOf(ctx, env.Provider, machines); {
		case err != nil:
			return err
		case create == CreateRuns && refuses(Creating):
			return cluster.PreconditionError(fmt.Errorf("cluster %q is being created by %s", name, by), "%s; to check its status, run: kluster get clusters", by.Wait())
		case create == CreateRuns:
			return nil
		case create != CreateDone && refuses(Incomplete):
			state = Incomplete
		}
	}
	if !refuses(state) {
		return nil
	}
	return cluster.PreconditionError(fmt.Errorf("cluster %q is %s", name, refusals[state].is), refusals[state].next, name)
}

// statusOf returns the state that "kluster get clusters" shows.
func statusOf(create CreateState, machines []cluster.Node) State {
	switch create {
	case CreateRuns:
		return Creating
	case CreateAbandoned, CreateNone:
		return Incomplete
	}
	in := map[provider.State]int{}
	for _, n := range machines {
		in[n.State]++
	}
	switch len(machines) {
	case 0:
		return Incomplete
	case in[provider.StateRunning]:
		return Running
	case in[provider.StatePaused]:
		return Paused
	case in[provider.StateStopped] + in[provider.StateCreated]:
		return Stopped
	}
	return Degraded
}

// machineState is like statusOf, but also distinguishes Stopping and Unreachable from Degraded.
func machineState(ctx context.Context, machines []cluster.Node) State {
	if state := statusOf(CreateDone, machines); state != Degraded {
		return state
	}
	up := xslices.Filter(machines, cluster.Node.IsRunning)
	// The load balancer stops first, so check for a shutdown in progress only if it is down.
	if len(up) > 0 && !slices.ContainsFunc(up, cluster.Node.IsLoadBalancer) && IsShuttingDown(ctx, up[0]) {
		return Stopping
	}
	if !(&cluster.Cluster{Machines: machines}).CanServeAPI() {
		return Unreachable
	}
	return Degraded
}

// IsShuttingDown reports whether systemd is shutting down in a node that is still running. This
// happens after an interrupted "kluster stop".
func IsShuttingDown(ctx context.Context, n cluster.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, cluster.InspectTimeout)
	defer cancel()
	if n.Env.Provider.Stat(ctx, n.ID, nodespec.BootedFile) != nil {
		return false // running a command in a booting node would break its cgroup hierarchy
	}
	out, _ := n.Output(ctx, "systemctl", "is-system-running") // exits with status 1 in every state except "running"
	return strings.TrimSpace(out) == "stopping"
}
