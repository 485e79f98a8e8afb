// Package changespec has the table of the commands that change a running cluster: what each needs, and
// what it disturbs. Package change acts on it.
package changespec

// Kind describes a command that takes a cluster's lock.
type Kind struct {
	// Name is stored in locks and on nodes, where other releases read it.
	Name string
	// Command is the command's name in a node's history.
	Command string
	// Doing describes the running command. Its %q is the cluster name.
	Doing string
	// End says what interrupting the command does.
	End string
	// Yields is true if "kluster delete" does not wait for the command.
	Yields bool

	Needs Needs
	// Nodes is not Keeps if the command must call Begin, which checks etcd's quorum.
	Nodes    Effect
	Recovers Recovery
	Verdict  Verdict
	// Drains is true if the command evicts pods.
	Drains bool
	// Trial is true if the command puts workloads on new software.
	Trial bool
	// LockIsOptional is true if the command must work even if the lock's container cannot be created.
	LockIsOptional bool
}

// MovesPods reports whether the command changes on which nodes the pods run, or could run.
func (k Kind) MovesPods() bool { return k.Drains || k.Nodes == Adds }

// Needs is what a command needs of a cluster. clusterstate.For lists the matching states.
type Needs int

// The values of Needs.
const (
	NeedsAPI        Needs = iota
	NeedsAPIOnly          // also of a cluster whose creation failed
	NeedsNodes            // running nodes, but no etcd quorum
	NeedsProcesses        // running or paused nodes
	NeedsContainers       // in any state
)

// Effect is what a command does to the nodes that it acts on, and so to their etcd members.
type Effect int

// The values of Effect.
const (
	Keeps    Effect = iota
	Restarts        // one at a time
	Stops           // all at once
	Adds
	Removes
)

// Recovery is when a command finishes or undoes what an earlier one has left unfinished.
type Recovery int

// The values of Recovery.
const (
	First      Recovery = iota
	AfterStart          // once it has started its nodes
	Never               // it must work on a broken cluster, and keeps the record
)

// Verdict is what a command does about the workloads.
type Verdict int

// The values of Verdict.
const (
	NoVerdict Verdict = iota
	GivesVerdict
	StoresBaseline // for the verdict of the next start
)

// The table.
var (
	Swap = Kind{
		Name: "swap", Command: "runtime swap", Needs: NeedsAPI, Nodes: Restarts,
		Verdict: GivesVerdict, Drains: true, Trial: true,
		Doing: "the container runtimes of cluster %q are being swapped",
		End:   "the node being swapped reverts to its old runtime",
	}
	Upgrade = Kind{
		Name: "upgrade", Command: "upgrade", Needs: NeedsAPI, Nodes: Restarts,
		Verdict: GivesVerdict, Drains: true, Trial: true,
		Doing: "cluster %q is being upgraded", End: "rerunning the command resumes the upgrade",
	}
	Add = Kind{
		Name: "add", Needs: NeedsAPI, Nodes: Adds,
		Doing: "nodes are being added to cluster %q", End: "the new nodes are removed",
	}
	Remove = Kind{
		Name: "remove", Command: "node remove", Needs: NeedsNodes, Nodes: Removes, Verdict: GivesVerdict, Drains: true,
		Doing: "nodes are being removed from cluster %q", End: "rerunning the command resumes the removal",
	}
	Certs = Kind{
		Name: "certs", Command: "certs renew", Needs: NeedsNodes, Nodes: Restarts, Verdict: GivesVerdict,
		Doing: "the certificates of cluster %q are being renewed",
		End:   "rerunning the command renews the remaining certificates",
	}
	Component = Kind{
		Name: "component", Command: "component", Needs: NeedsNodes, Nodes: Restarts, Verdict: GivesVerdict,
		Doing: "components of cluster %q are being replaced", End: "the node being changed is rolled back",
	}
	Debug = Kind{
		Name: "debug", Needs: NeedsNodes, Yields: true,
		Doing: "cluster %q is being debugged", End: "the debugger detaches",
	}
	Addon = Kind{
		Name: "addon", Needs: NeedsAPIOnly, Yields: true,
		Doing: "add-ons of cluster %q are being changed", End: "rerunning the command completes the change",
	}
	Snapshot = Kind{Name: "snapshot", Needs: NeedsAPI, Doing: "cluster %q is being saved", End: "nothing is saved"}

	Start   = power("start", NeedsContainers, Keeps, "started", "started machines keep running")
	Resume  = power("resume", NeedsProcesses, Keeps, "resumed", "resumed machines keep running")
	Stop    = halt("stop", StoresBaseline, "stopped")
	Pause   = halt("pause", NoVerdict, "paused")
	Restart = power("restart", NeedsContainers, Restarts, "restarted", "stopped machines may stay stopped")
	Reboot  = power("reboot", NeedsProcesses, Restarts, "rebooted", "a reboot that has begun continues")

	// These call change.Recover instead of change.Run, because they also run during a create.
	Checkpoint = Kind{Name: "checkpoint", Doing: "a checkpoint of cluster %q is being saved", End: "nothing is saved"}
	Port       = Kind{
		Name: "port", Needs: NeedsNodes,
		Doing: "host ports of cluster %q are being changed", End: "the new ports are removed",
	}
	Reset = Kind{
		Name: "reset", Needs: NeedsNodes,
		Doing: "cluster %q is being reset", End: "rerunning the command completes the reset",
	}
	Recycle = Kind{
		Name: "recycle", Yields: true,
		Doing: "cluster %q is being reset by its pool", End: "the next lease completes the reset",
	}
)

// All lists the rows of the table.
var All = []Kind{
	Swap, Upgrade, Add, Remove, Certs, Component, Debug, Addon, Start, Resume, Stop, Pause, Restart, Reboot,
	Port, Snapshot, Checkpoint, Reset, Recycle,
}

func power(name string, needs Needs, effect Effect, done, end string) Kind {
	return Kind{
		Name: name, Command: name, Needs: needs, Nodes: effect, Yields: true, LockIsOptional: true,
		Recovers: AfterStart, Verdict: GivesVerdict,
		Doing: "machines of cluster %q are being " + done, End: end,
	}
}

func halt(name string, verdict Verdict, done string) Kind {
	kind := power(name, NeedsContainers, Stops, done, done+" machines stay "+done)
	kind.Recovers = Never
	kind.Verdict = verdict
	return kind
}

// Named returns a row. An unknown name, which may come from a newer release, gets a generic one.
func Named(name string) Kind {
	for _, kind := range All {
		if kind.Name == name {
			return kind
		}
	}
	return Kind{Name: name, Doing: "cluster %q is being changed", End: "it reports any unfinished changes"}
}
