// Package provider defines the interface between kluster and the backends that run its nodes. A
// Provider creates networks with fixed addresses, and creates, starts, runs commands in and removes
// nodes. Optional features are listed in Abilities.
//
// Callers need not know whether a node is a Docker or Podman container (provider/docker) or a pod in a
// Kubernetes cluster (provider/kubernetes). In this package, "engine" means the backend that runs
// the nodes.
//
// Package internal/cluster/providertest has an in-memory fake, and the contract tests that every
// provider must pass.
//
// This package is not an API: it changes without notice.
package provider

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"time"
)

// Sentinel errors, for use with errors.Is. Providers wrap them with the failed operation and the
// engine's own message.
var (
	// ErrNotFound means that the node, image or network does not exist.
	ErrNotFound = errors.New("not found")
	// ErrNameTaken means that a node or network with that name already exists. The check is atomic
	// for nodes, so kluster can reserve a cluster's name by creating a node.
	ErrNameTaken = errors.New("name is taken")
	// ErrSubnetTaken means that the requested subnet overlaps another network.
	ErrSubnetTaken = errors.New("subnet overlaps another network")
	// ErrPortTaken means that the requested host port is in use.
	ErrPortTaken = errors.New("host port is taken")
	// ErrNotRunning means that the node is not running. A paused node does not count as running.
	ErrNotRunning = errors.New("node is not running")
	// ErrNoSpace means that the engine's disk is full.
	ErrNoSpace = errors.New("the container engine's disk is full")
	// ErrUnavailable means that the engine is unreachable or unusable.
	ErrUnavailable = errors.New("provider is not available")
)

// Provider creates and manages nodes and their networks. All methods honour ctx, are safe for
// concurrent use, and return errors that name the object and the operation.
type Provider interface {
	// Host describes the engine and the machine it runs on.
	// It returns ErrUnavailable when the engine cannot be reached.
	Host(ctx context.Context) (Host, error)

	// Abilities returns the provider's optional features. It does no I/O.
	Abilities() Abilities
	// Image looks up an image that nodes can be created from. It returns ErrNotFound if the image
	// does not exist.
	Image(ctx context.Context, ref string) (Image, error)

	// Access describes how this process can reach the ports that nodes publish.
	Access(ctx context.Context) (Access, error)

	// Networks lists the networks whose labels match sel. An empty selector lists all of the
	// engine's networks, including those that kluster did not create.
	Networks(ctx context.Context, sel Selector) ([]Network, error)
	// CreateNetwork creates a network. It returns ErrSubnetTaken if a subnet overlaps another
	// network.
	CreateNetwork(ctx context.Context, spec NetworkSpec) (Network, error)

	// Nodes lists the nodes in any state whose labels match sel, sorted by name.
	Nodes(ctx context.Context, sel Selector) ([]Node, error)
	// CreateNode creates a node without starting it. The node's network need not exist until
	// StartNode. CreateNode returns ErrNotFound if the image does not exist. It returns
	// ErrNameTaken if the name is in use, and leaves the existing node untouched.
	CreateNode(ctx context.Context, spec NodeSpec) (Node, error)
	// StartNode starts a node. It returns ErrPortTaken if a published port is in use. Starting a
	// running node is not an error, but starting a paused node is.
	StartNode(ctx context.Context, id string) error

	// Exec runs a command in a running node and waits for it to exit. It returns an *ExecError if
	// the exit status is not 0.
	Exec(ctx context.Context, id string, cmd Command) error
	// CopyTo extracts a tar stream into dir in a running or stopped node, preserving file modes and
	// numeric owners. The directory must exist.
	CopyTo(ctx context.Context, id, dir string, tar io.Reader) error
	// CopyFrom returns a tar stream of a file or directory in a running or stopped node. The caller
	// must close the stream. It returns ErrNotFound if the path does not exist. Podman does not report the
	// files' owners.
	CopyFrom(ctx context.Context, id, path string) (io.ReadCloser, error)
	// Stat returns nil if path exists in a node and ErrNotFound if it does not. It can be cheaper
	// than CopyFrom.
	Stat(ctx context.Context, id, path string) error
	// Logs writes the output of a node's init process to w. The node need not be running.
	Logs(ctx context.Context, id string, opt LogOptions, w io.Writer) error

	// Remove removes all nodes, volumes and networks whose labels match sel. Nodes are killed, and
	// their own volumes are removed too. sel must not be empty. It is not an error if nothing matches.
	Remove(ctx context.Context, sel Selector) error
	// Leftovers lists the remaining nodes, volumes and networks that match sel. Each entry is a
	// kind and a name, such as "volume x".
	Leftovers(ctx context.Context, sel Selector) ([]string, error)
}

// Access describes how this process reaches the nodes' published ports. The zero value is the
// common case: it connects to them on the loopback address.
type Access struct {
	// Machine is the ID of the container that this process runs in. It is set only if that
	// container belongs to the same engine as the nodes and does not use the host network.
	// Connector.Connect can attach the container to the nodes' network.
	Machine string
	// Host is the hostname or IP address of a remote engine. It is empty for a local engine.
	Host string
	// SSH is true if the remote engine is reached through SSH.
	SSH bool
	// Apart is true if the engine is local but in a different network namespace from this process.
	// This process then cannot reach ports published on the engine's loopback address.
	Apart bool
	// Inside is true if this process runs in the host cluster and can therefore reach Node.Service.
	Inside bool
	// Unrouted is true if the host has no route to the nodes' network, so a cluster is reachable
	// only through published ports. This applies to rootless engines, remote engines and most
	// engines in a VM.
	Unrouted bool
}

// IsOverTCP reports whether the engine is on another host, and reached without SSH.
func (a Access) IsOverTCP() bool { return a.Host != "" && !a.SSH }

// IsTunneled reports whether a port that is published on an address is reached through Abilities.Tunnel.
func (a Access) IsTunneled(published netip.Addr) bool { return a.SSH && published.IsLoopback() }

// SeesFiles reports whether the engine and this process resolve a path to the same file.
func (a Access) SeesFiles() bool { return a.Machine == "" && a.Host == "" }

// Selector matches objects that carry all of these labels. An empty value
// matches any value of that label.
type Selector map[string]string

// Matches reports whether labels satisfy sel.
func (sel Selector) Matches(labels map[string]string) bool {
	for name, want := range sel {
		if value, ok := labels[name]; !ok || want != "" && value != want {
			return false
		}
	}
	return true
}

// Host describes the engine and the machine it runs on.
type Host struct {
	// Engine is the engine's name and version, such as "Docker Engine 20.10.24".
	Engine string
	// APIVersion is the API version in the engine's own format.
	APIVersion string
	// SharesKernel is true if nodes are known to run on the same kernel as this process, so the
	// local /proc and /sys apply to them. SharesFiles is true if the engine also shares this
	// process's file system, including /dev, /lib/modules and DataRoot.
	SharesKernel, SharesFiles bool
	// Local is true if the engine's endpoint is on this host; the engine itself may still run in a
	// VM. Endpoint is its address, without credentials.
	Local    bool
	Endpoint string
	Kernel   string
	Arch     string // a GOARCH value: amd64, arm64
	CPUs     int
	Memory   int64 // bytes
	// MoreMemory tells the user how to give the engine more memory. It may be empty.
	MoreMemory string
	// CgroupVersion is 1 or 2, or 0 if each node detects the version at boot.
	CgroupVersion int
	StorageDriver string
	// MissingCgroups lists the cgroup controllers that the engine cannot delegate to a node. Only cpu,
	// memory and pids are checked.
	MissingCgroups []string
	// DataRoot is the engine's data directory. DataFree is the free space there in bytes, or 0 if
	// unknown.
	DataRoot string
	DataFree int64
	// Rootless is true if the engine runs as a non-root user.
	Rootless bool
	// LowestPort is the lowest host port that the engine can publish, or 0 if no limit is known.
	LowestPort int
	// MissingCaps lists the capabilities, such as "CAP_SYS_RESOURCE", that the engine itself lacks
	// and so cannot grant to a node.
	MissingCaps []string
	// LimitsCaps is true if a privileged node starts without MissingCaps. Otherwise it fails to start.
	LimitsCaps bool
	// ProxyEnv holds the proxy environment variables for containers, keyed by upper-case name
	// (HTTP_PROXY, HTTPS_PROXY, NO_PROXY).
	ProxyEnv map[string]string
	// PullProxyEnv holds the proxy settings with which the engine pulls images, keyed like ProxyEnv.
	// It omits a proxy whose password the engine hides.
	PullProxyEnv map[string]string
	// HubMirrors are the URLs of the Docker Hub mirrors that the engine is configured with.
	HubMirrors []string
	// LoopbackNeedsTLS is true if the engine pushes to localhost only over TLS, except to the addresses in
	// InsecureRegistries, such as "localhost:5001".
	LoopbackNeedsTLS   bool
	InsecureRegistries []string
	// AddressPools are the ranges that the engine allocates subnets from, if any are configured.
	AddressPools []netip.Prefix
	// Prune is a command that frees disk space, and PruneNetworks is a command that frees subnets.
	// kluster only suggests them to the user and never runs them. They must not delete anything that
	// stopped nodes need.
	Prune, PruneNetworks string
}

// Proxies returns the engine's proxy settings for pulls and for containers.
func (h Host) Proxies() []map[string]string { return []map[string]string{h.PullProxyEnv, h.ProxyEnv} }

// NetworkSpec describes a network to create.
type NetworkSpec struct {
	Name   string
	Labels map[string]string
	// Subnets are one IPv4 prefix, one IPv6 prefix, or one of each.
	Subnets []netip.Prefix
	// Dynamic holds, for each subnet, the range that the engine assigns addresses from. The rest of
	// the subnet is reserved for fixed addresses.
	Dynamic []netip.Prefix
	// MTU is in bytes; 0 selects the engine's default.
	MTU int
}

// Network describes an existing network.
type Network struct {
	ID, Name string
	Labels   map[string]string
	Subnets  []netip.Prefix
	Gateways []netip.Addr
}

// NodeSpec describes a node to create.
type NodeSpec struct {
	Name    string // also the hostname
	Image   string
	Labels  map[string]string
	Network string // network name; empty for the engine's default network
	// NoNetwork creates the node without a network. Network must then be empty.
	NoNetwork bool
	// Addrs are the node's fixed addresses, one per IP family. If the network does not support
	// fixed addresses, the node must configure them itself at boot.
	Addrs []netip.Addr
	// Aliases are more names under which other containers on Network find the node. A provider without
	// networks of its own ignores them.
	Aliases []string
	// Hosts holds extra /etc/hosts entries, keyed by hostname.
	Hosts map[string]netip.Addr
	Env   map[string]string
	// Command, if not empty, replaces the image's entrypoint and command.
	Command []string
	// StopSignal is the signal that stops the init process. Empty selects the image's default.
	StopSignal string
	// System, if true, grants what systemd and a container runtime need: devices, a private cgroup
	// namespace and capabilities (limited to those the engine has). It also disables seccomp, AppArmor
	// and SELinux confinement. If System is false, the node is an ordinary container.
	System bool
	// Privileged gives the node full root privileges on the engine's host. System must also be set.
	Privileged bool
	// Devices lists device files on the engine's host to pass to the node, at the same paths.
	// System must also be set.
	Devices []string
	// Confined drops all capabilities and sets no-new-privileges. Use it for a node that only needs to
	// read files and use the network.
	Confined bool
	// User is the "UID:GID" that the node's processes run as. Empty selects the image's default.
	User string
	// Volumes lists paths at which to mount new, empty volumes. The volumes get the node's labels
	// and are removed with the node.
	Volumes []string
	// Shared lists named volumes to mount. Each volume starts empty and is created with the first
	// node that uses it. The provider must support Abilities.Volumes.
	Shared []SharedVolume
	// LayerMounts maps directories to the diff ID ("sha256:...") of the image layer that holds each.
	// Use it for directories with large binaries or mount points. With a FUSE storage driver, they
	// are bind-mounted read-only from the engine's layer store, so that all nodes share one copy in
	// memory. Other engines may ignore this field.
	LayerMounts map[string]string
	// Tmpfs lists paths at which to mount a tmpfs.
	Tmpfs  []string
	Mounts []Mount
	Ports  []Port
	// CPUs and Memory (in bytes) are hard limits; 0 means unlimited.
	CPUs   float64
	Memory int64
	// Restart makes the engine start the node again after the node exits on its own, and after the
	// engine restarts or crashes. A node stopped with StopNode stays stopped.
	Restart bool
	// Ephemeral allows the provider to use cheaper storage that is lost when the node stops.
	Ephemeral bool
}

// Mount is a host path mounted in a node.
type Mount struct {
	HostPath, Path string
	ReadOnly       bool
	SELinuxRelabel bool
	// Propagation is "", "private", "rslave" or "rshared".
	Propagation string
}

// Port publishes a port of a node on the host.
type Port struct {
	NodePort int
	// HostPort is required, because a port chosen by the engine would change on restart.
	HostPort int
	HostAddr netip.Addr
	Protocol string // "tcp", "udp" or "sctp"
}

// State is the lifecycle state of a node.
type State string

// The states of a node.
const (
	StateCreated State = "created"
	StateRunning State = "running"
	StatePaused  State = "paused"
	StateStopped State = "stopped"
)

// Node describes a node as the engine currently reports it.
type Node struct {
	ID, Name, Image string
	// Labels are the image's labels merged with the node's own, which take precedence.
	Labels   map[string]string
	State    State
	ExitCode int
	Removing bool         // removal is in progress, regardless of State
	Addrs    []netip.Addr // fixed addresses; set even while the node is stopped
	Networks []string     // sorted names of the attached networks, including the engine's default
	// NetworkIDs maps the names in Networks to IDs, where the engine has resolved them. The ID
	// distinguishes a deleted network from a new one with the same name.
	NetworkIDs map[string]string
	Ports      []Port
	Created    time.Time
	// Ephemeral is true if the node would lose its disk when stopped.
	Ephemeral bool `json:",omitempty"`
	// Service is the DNS name of the Kubernetes Service that acts as the load balancer when nodes run
	// as pods. It is empty for other nodes. Such a load balancer finds the control plane nodes
	// itself, has no files and cannot run commands.
	Service string `json:",omitempty"`
	// HeldUntil is when this node's lease expires, or zero if it has none. The process that created
	// the node renews the lease until it exits. Leases are used only for load balancers and for the
	// placeholder nodes that represent cluster locks and injected faults.
	HeldUntil time.Time `json:",omitzero"`
}

// Stoppable returns nil if the node can be stopped or killed. Otherwise it returns an error that
// explains why not.
func (n Node) Stoppable() error {
	if n.Ephemeral {
		return Unable(n.Name + " has no PVC and would lose its disk; create the cluster without --ephemeral, in a host cluster that has a StorageClass")
	}
	return nil
}

// Credentials are a user's registry credentials: either a username and password, or an identity
// token. An identity token works only with the registry's token server.
type Credentials struct {
	Username, Password string
	IdentityToken      string
}

// Use is a node's resource usage at one point in time.
type Use struct {
	At time.Time
	// CPU is the CPU time consumed since the node started.
	CPU time.Duration
	// Memory is the working set in bytes, which excludes inactive page cache. MemoryLimit is the
	// node's memory limit, or the machine's total memory if the node has no limit.
	Memory, MemoryLimit int64
}

// Command is a command to run in a node.
type Command struct {
	Args  []string
	Env   []string // "K=V"
	Dir   string
	Stdin io.Reader
	// Bulk is a hint that Stdin is large, so a faster transport is worth its setup cost. If Stdin
	// implements io.WriterTo, it may then write directly to the command's stdin pipe.
	Bulk bool
	// Stdout and Stderr may be nil. With TTY, the command's stderr goes to Stdout.
	Stdout, Stderr io.Writer
	// TTY allocates a terminal of size Cols by Rows.
	TTY        bool
	Cols, Rows uint
	// Resize, if not nil, delivers new terminal sizes as {columns, rows}.
	Resize <-chan [2]uint
}

// LogOptions selects the part of a node's log to read.
type LogOptions struct {
	// Since, if not zero, omits output older than this time.
	Since time.Time
	// Follow keeps streaming new output until the node stops or ctx is done. In the latter case
	// Logs returns the context's error.
	Follow bool
}

// ExecError is returned when a command exits with a non-zero status.
type ExecError struct {
	Node   string
	Args   []string
	Code   int
	Output string // tail of the output, usually stderr; set only if Command.Stderr was nil
}
