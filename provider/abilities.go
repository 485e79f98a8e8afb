package provider

import (
	"context"
	"io"
	"net/netip"
	"time"
)

// Abilities holds a provider's optional features. Call [Lacks] on a field to check whether that
// feature is supported. Unless noted otherwise, an unsupported feature is set to an [Unable] value,
// whose methods all return an explanatory error.
type Abilities struct {
	Images    ImageStore
	Stopper   Stopper
	Pauser    Pauser
	Meter     Meter
	Connector Connector
	Volumes   Volumes
	Records   Records
	// Builder runs the temporary containers of image builds. It is nil if Images is unsupported.
	Builder Provider
	// HostCluster is nil unless the nodes are pods in a Kubernetes cluster.
	HostCluster HostCluster
	// Credentials returns the local user's credentials for a registry such as "docker.io" or
	// "registry.example:5000". It returns the zero value if there are none.
	Credentials func(ctx context.Context, registry string) (Credentials, error)
	// Pull, if not nil, makes the container engine pull an image, with its own network settings and
	// the user's credentials.
	Pull func(ctx context.Context, ref string) error
	// Examine, if not nil, runs the host checks that are specific to this container engine.
	Examine func(ctx context.Context, host Host) []Finding
	// ClockAhead, if not nil, implements the function of the same name.
	ClockAhead func(ctx context.Context) time.Duration
	// Tunnel is nil unless Access.SSH is true.
	Tunnel Tunnel
	// Env holds the variables ("K=V") that make another kluster process use the same container engine.
	Env []string
}

// Tunnel reaches the loopback ports of a remote engine's host.
type Tunnel interface {
	// Dial opens a connection, which is closed when ctx is done.
	Dial(ctx context.Context, to netip.AddrPort) (io.ReadWriter, error)
	// Check fails if the host forbids such connections. Nothing needs to listen at the address.
	Check(ctx context.Context, to netip.AddrPort) error
}

// Stopper stops nodes without deleting their files.
type Stopper interface {
	// StopNode asks a node to shut down and kills it after the grace period. The node stays stopped
	// until StartNode is called, even if the engine restarts. If the node is not running, StopNode
	// succeeds and still keeps the node from restarting.
	StopNode(ctx context.Context, id string, grace time.Duration) error
	// KillNode sends a signal ("KILL", "TERM", ...) to a node's init process. KILL also works on a
	// paused node. A killed node stays stopped until StartNode is called or, if NodeSpec.Restart is
	// set, until the engine restarts. KillNode returns ErrNotRunning if the node is not running.
	KillNode(ctx context.Context, id, signal string) error
}

// Pauser pauses and unpauses nodes.
type Pauser interface {
	// PauseNode freezes all processes in a node. They keep their memory and connections. Pausing a
	// paused node is not an error. It returns ErrNotRunning if the node is stopped or was never
	// started.
	PauseNode(ctx context.Context, id string) error
	// UnpauseNode resumes a paused node. It does nothing if the node is not paused.
	UnpauseNode(ctx context.Context, id string) error
}

// Meter reports the resource usage of nodes.
type Meter interface {
	// Use returns a node's current resource usage, or the zero value if the node is not running. It
	// returns ErrNotFound if the node does not exist.
	Use(ctx context.Context, id string) (Use, error)
}

// Connector attaches nodes to additional networks, so that clusters can share containers such as
// registries.
type Connector interface {
	// Connect attaches a running or stopped node to a network and gives it the DNS aliases in
	// names. The attachment survives restarts, and connecting twice is not an error. If the node is
	// still attached to a deleted network of the same name, Connect replaces that attachment. It
	// returns ErrNotFound if the node or the network does not exist.
	Connect(ctx context.Context, id, network string, names []string) error
	// Disconnect detaches a node from a network. It is not an error if the node is not attached.
	// Disconnect must also work for a deleted network, because a node cannot start while it is
	// attached to one.
	Disconnect(ctx context.Context, id, network string) error
}

// Volumes manages named volumes. Several nodes can share such a volume, and it outlives them. See
// NodeSpec.Shared.
type Volumes interface {
	// Volumes lists the volumes whose labels match sel.
	Volumes(ctx context.Context, sel Selector) ([]Volume, error)
	// RemoveUnused removes a volume unless a node uses it. It returns nil if the volume is in use
	// or does not exist.
	RemoveUnused(ctx context.Context, name string) error
}

// Volume is a named volume.
type Volume struct {
	Name   string            `json:"name"`
	Labels map[string]string `json:"labels"`
}

// SharedVolume is a Volume mounted in a node.
type SharedVolume struct {
	Volume
	Path     string
	ReadOnly bool
}
