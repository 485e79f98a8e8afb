package provider

import (
	"context"
	"time"
)

// Abilities are what not every provider can do. One that is missing is Unable, so a call
// fails with the reason; Lacks tells beforehand.
type Abilities struct {
	Images    ImageStore
	Stopper   Stopper
	Pauser    Pauser
	Meter     Meter
	Connector Connector
	Volumes   Volumes
	// Builder runs the throw-away machines of image builds; nil where Images is missing.
	Builder Provider
	// HostCluster is nil for an engine.
	HostCluster HostCluster
	// Credentials are what the user of this machine has for a registry ("docker.io",
	// "registry.example:5000"); empty when there are none.
	Credentials func(ctx context.Context, registry string) (Credentials, error)
}

// Stopper takes nodes down, and keeps their files.
type Stopper interface {
	// StopNode asks a node to stop and kills it after grace. It stays down until
	// StartNode, whatever becomes of the engine. Stopping one that does not run is not
	// an error: that it stays down holds from then on.
	StopNode(ctx context.Context, id string, grace time.Duration) error
	// KillNode sends a signal ("KILL", "TERM", ...) to a node's first process. KILL
	// also ends one that is paused; ErrNotRunning if it does not run. A node that is
	// killed is down until StartNode, or until the engine comes back (NodeSpec.Restart).
	KillNode(ctx context.Context, id, signal string) error
}

// Pauser freezes nodes.
type Pauser interface {
	// PauseNode freezes all processes of a node: they keep what they have, and their
	// connections, and do nothing. Pausing a paused node is not an error;
	// ErrNotRunning if it does not run.
	PauseNode(ctx context.Context, id string) error
	// UnpauseNode lets a paused node go on. One that is not paused is left as it is.
	UnpauseNode(ctx context.Context, id string) error
}

// Meter measures nodes.
type Meter interface {
	// Use tells what a node uses now; one that does not run uses nothing, the zero
	// Use. ErrNotFound if there is no such node.
	Use(ctx context.Context, id string) (Use, error)
}

// Connector lets clusters share machines, such as registries.
type Connector interface {
	// Connect puts a node, running or not, on a further network, where it is also
	// found by names; ErrNotFound if there is no such node or network. It stays on
	// it over restarts. Being on it already is not an error; being on one that had its
	// name and has gone is not being on it.
	Connect(ctx context.Context, id, network string, names []string) error
	// Disconnect takes a node off a network, which need not exist any more: a node
	// does not start while it is on one that has gone. Not being on it is not an
	// error.
	Disconnect(ctx context.Context, id, network string) error
}

// Volumes looks after those that nodes share and that outlive them; see NodeSpec.Shared.
type Volumes interface {
	// Volumes lists those whose labels match sel.
	Volumes(ctx context.Context, sel Selector) ([]Volume, error)
	// RemoveUnused removes a volume unless a node has it. Neither that nor a missing one is an error.
	RemoveUnused(ctx context.Context, name string) error
}

// Volume is one with a name.
type Volume struct {
	Name   string            `json:"name"`
	Labels map[string]string `json:"labels"`
}

// SharedVolume is a Volume inside a node.
type SharedVolume struct {
	Volume
	Path     string
	ReadOnly bool
}
