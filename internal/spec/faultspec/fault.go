// Package faultspec describes the faults that can be injected into a cluster: the parameters,
// supported node roles, duration and undo mechanism of each kind. It also defines the types for a
// requested fault (Spec), an injected fault (Active), and the instruction sent to a node (Order).
//
// The package only holds data. internal/nodeagent/inject implements the part of a fault that runs
// inside nodes, and internal/ops/fault implements the rest.
package faultspec

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Kind names a kind of fault.
type Kind string

// The kinds of fault.
const (
	Kill        Kind = "kill"
	Pause       Kind = "pause"
	Partition   Kind = "partition"
	Latency     Kind = "latency"
	Loss        Kind = "loss"
	Bandwidth   Kind = "bandwidth"
	DiskFull    Kind = "disk-full"
	KillProcess Kind = "kill-process"
	CPU         Kind = "cpu"
	Memory      Kind = "memory"
)

// Undo identifies the mechanism that undoes a fault.
type Undo string

// The undo mechanisms.
const (
	// ByNode means that a systemd timer on the node undoes the fault.
	ByNode Undo = "node"
	// ByGuard means that a background process on the host (the guard) undoes the fault, because the
	// node cannot.
	ByGuard Undo = "guard"
)

// These constants bound a fault's duration. Info.Shortest raises the minimum for some kinds. The
// maximum limits the damage from a forgotten fault.
const (
	DefaultFor = 30 * time.Second
	Shortest   = time.Second
	Longest    = time.Hour
)

// Info describes a kind of fault.
type Info struct {
	Kind Kind
	// Help is a short description of what happens to the target nodes.
	Help string
	// Undo is the mechanism that undoes the fault. Undone is help text that describes the undo.
	Undo   Undo
	Undone string
	// Takes lists the node roles that the fault can target.
	Takes []nodespec.Role
	// Between is true for network faults, which affect traffic between the target nodes and their
	// peers. The rules can be installed on either the targets or the peers.
	Between bool
	// Once is true for a one-shot fault, such as killing a process. If the user sets a duration,
	// the fault instead repeats until it is undone.
	Once bool
	// Shortest raises the minimum duration for a fault that is slow to set up. The duration
	// includes the setup, so a shorter fault would expire before it takes effect.
	Shortest time.Duration
	// SlowUndo is true if undoing the fault is slow and must finish even if the caller exits. Such
	// a fault is undone by a systemd unit on the node, whether it expires or is cleared early.
	SlowUndo bool
	Params   []Param
	// Limits is help text that describes the fault's limitations.
	Limits string
}

// Param is a parameter of a fault kind.
type Param struct {
	Name string
	// Word is the value's placeholder in help text, such as "SIZE".
	// Words lists the allowed values, or is nil for a free-form value.
	Word  string
	Words []string
	// Default is used if the parameter is omitted. If Default is empty, the Help field explains
	// what happens instead.
	Default string
	// Needed is true for a required parameter.
	Needed bool
	Help   string
	// Check validates a value. If it is nil, only the list of allowed values (Words) is checked.
	Check func(value string) error
}

// Names of the parameters that all network faults accept.
const (
	ParamFrom      = "from"
	ParamDirection = "direction"
)

// Directions of the affected traffic, as seen from the target nodes.
const (
	Both = "both"
	In   = "in"
	Out  = "out"
)

// fromParam selects the peers of the target nodes.
var fromParam = Param{Name: ParamFrom, Word: "NODE,...", Help: "peers whose traffic with the target nodes is affected (default: all other nodes)", Check: checkNames}

// between is the list of parameters that all network faults accept.
var between = []Param{
	fromParam,
	{Name: ParamDirection, Words: []string{Both, In, Out}, Default: Both, Help: "direction of the affected traffic, as seen from the targets"},
}

// The sets of node roles that a fault can target.
var (
	nodes    = []nodespec.Role{nodespec.RoleControlPlane, nodespec.RoleWorker}
	machines = append(slices.Clone(nodes), nodespec.RoleLoadBalancer)
)

// Kinds returns all fault kinds in table order.
func Kinds() []Info { return slices.Clone(table) }

// Get returns the Info of a fault kind.
func Get(kind Kind) (Info, error) {
	var known []string
	for _, info := range table {
		if info.Kind == kind {
			return info, nil
		}
		known = append(known, string(info.Kind))
	}
	return Info{}, fmt.Errorf("unknown fault kind %q (known: %s)", kind, strings.Join(known, ", "))
}

// UndoesSlowly reports whether a kind has Info.SlowUndo set.
func UndoesSlowly(kind Kind) bool {
	info, err := Get(kind)
	return err == nil && info.SlowUndo
}

// AtLeast returns the minimum duration of a fault of this kind.
func (i Info) AtLeast() time.Duration { return max(i.Shortest, Shortest) }

// TakesPods reports whether the fault can target pods.
func (i Info) TakesPods() bool {
	return slices.ContainsFunc(i.Params, func(p Param) bool { return p.Name == ParamPods })
}

// TakesRole reports whether the fault can target a node with this role.
func (i Info) TakesRole(role nodespec.Role) bool { return slices.Contains(i.Takes, role) }
