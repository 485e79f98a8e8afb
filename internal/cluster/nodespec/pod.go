package nodespec

import (
	"net/netip"
	"time"
)

// Pod configures "kluster-node pod init", which turns a pod into a machine with a disk and fixed
// addresses.
type Pod struct {
	Hostname string `json:"hostname"`
	// Command runs as PID 1.
	Command []string              `json:"command"`
	Hosts   map[string]netip.Addr `json:"hosts,omitempty"`
	// These fields list directories to mount. Volumes directories are stored on the pod's disk.
	// Tmpfs directories are in memory. FromImage directories are mounted read-only from the image.
	Volumes   []string `json:"volumes,omitempty"`
	Tmpfs     []string `json:"tmpfs,omitempty"`
	FromImage []string `json:"fromImage,omitempty"`
	// Confined runs Command without any Linux capabilities.
	Confined bool `json:"confined,omitempty"`
	// CPUs and Memory (in bytes) are the pod's limits; 0 means unlimited.
	CPUs   float64 `json:"cpus,omitempty"`
	Memory int64   `json:"memory,omitempty"`

	// Addrs are the pod's addresses on the overlay network. VNI is the overlay's VXLAN ID. Peers is
	// the headless Service that lists the pods on the overlay.
	Addrs []netip.Prefix `json:"addrs,omitempty"`
	VNI   int            `json:"vni,omitempty"`
	Peers string         `json:"peers,omitempty"`
}

// A pod's mount points, and the keys of its Secret.
const (
	PodDisk   = "/.kluster/disk"
	PodSecret = "/.kluster/secret"

	// PodKey holds a Pod as JSON.
	PodKey = "pod.json"
	// PodFilesKey holds a tar archive. If the pod's disk is empty, all files are extracted.
	// Otherwise, a file is extracted only if its serial number (the PAX record PodSerial) has
	// increased since the pod last started.
	PodFilesKey = "files.tar"
	PodSerial   = "KLUSTER.serial"
	// PodVotedKey is set once the pod has been a voting member of a quorum. From then on, the pod
	// must not start with an empty disk.
	PodVotedKey = "voted"
)

const (
	// PodFile holds the Pod as JSON once "pod init" has finished. It is in /dev so that it
	// disappears when the container restarts.
	PodFile = "/dev/.kluster-pod.json"
	// OverlayLink is the interface that has a pod's fixed addresses.
	OverlayLink = "kluster0"
	// PodNotFound is the exit code of "pod pack" and "pod unpack" for a path that does not exist.
	PodNotFound = 44
)

// PodUse is the output of "kluster-node pod use"; see provider.Use.
type PodUse struct {
	CPU                 time.Duration
	Memory, MemoryLimit int64
}
