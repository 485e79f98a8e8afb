package nodespec

import (
	"net/netip"
	"time"
)

// Pod is the configuration of a node that runs as a pod in another cluster. "kluster-node pod init"
// reads it to set up the node's disk and static IP addresses.
type Pod struct {
	Hostname string `json:"hostname"`
	// Command runs as PID 1.
	Command []string              `json:"command"`
	Hosts   map[string]netip.Addr `json:"hosts,omitempty"`
	// Directories to mount: from the pod's disk (Volumes), in memory (Tmpfs), and read-only from the
	// image (FromImage).
	Volumes   []string `json:"volumes,omitempty"`
	Tmpfs     []string `json:"tmpfs,omitempty"`
	FromImage []string `json:"fromImage,omitempty"`
	// Confined runs Command without any Linux capabilities.
	Confined bool `json:"confined,omitempty"`
	// CPUs and Memory (in bytes) are the pod's limits; 0 means unlimited.
	CPUs   float64 `json:"cpus,omitempty"`
	Memory int64   `json:"memory,omitempty"`

	// Addrs are the pod's addresses on the VXLAN network that connects the nodes, and VNI is that
	// network's ID. Peers is the headless Service that lists the pods on the network.
	Addrs []netip.Prefix `json:"addrs,omitempty"`
	VNI   int            `json:"vni,omitempty"`
	Peers string         `json:"peers,omitempty"`
}

// Mount points and Secret keys of a node that runs as a pod.
const (
	PodDisk   = "/.kluster/disk"
	PodSecret = "/.kluster/secret"

	// PodKey is the Secret key for the JSON-encoded [Pod] configuration.
	PodKey = "pod.json"
	// PodFilesKey is the Secret key for a tar archive to extract when the pod starts. Each file has a
	// revision number in the PAX header PodSerial. If the pod restarts with its disk intact, only
	// files with a newer revision are extracted.
	PodFilesKey = "files.tar"
	PodSerial   = "KLUSTER.serial"
	// PodVotedKey is a Secret key that is set once a control plane pod has started. If it is set and
	// the disk is empty, the etcd member has lost its data and votes, so the pod refuses to start.
	PodVotedKey = "voted"
)

const (
	// PodFile is where "kluster-node pod init" saves the [Pod] configuration when it finishes. It is
	// in /dev so that it disappears when the container restarts.
	PodFile = "/dev/.kluster-pod.json"
	// OverlayLink is the VXLAN interface that holds the node's static IPs when nodes run as pods.
	OverlayLink = "kluster0"
	// PodNotFound is the exit status of "kluster-node pod pack" and "unpack" for a missing path.
	PodNotFound = 44
)

// PodUse is a pod's CPU and memory usage, as printed by "kluster-node pod use".
type PodUse struct {
	CPU                 time.Duration
	Memory, MemoryLimit int64
}
