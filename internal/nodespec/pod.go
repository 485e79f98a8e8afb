package nodespec

import (
	"net/netip"
	"time"
)

// Pod is what "kluster-node pod init" makes of a pod: a machine with a disk and fixed addresses.
type Pod struct {
	Hostname string `json:"hostname"`
	// Command becomes the first process.
	Command []string              `json:"command"`
	Hosts   map[string]netip.Addr `json:"hosts,omitempty"`
	// Volumes lie on the disk itself, Tmpfs in memory, and FromImage, read-only, in the image.
	Volumes   []string `json:"volumes,omitempty"`
	Tmpfs     []string `json:"tmpfs,omitempty"`
	FromImage []string `json:"fromImage,omitempty"`
	// Confined takes all capabilities from Command.
	Confined bool `json:"confined,omitempty"`
	// CPUs and Memory (bytes) are the pod's limits; 0 is none.
	CPUs   float64 `json:"cpus,omitempty"`
	Memory int64   `json:"memory,omitempty"`

	// Addrs are on the overlay with the VXLAN ID VNI, whose pods the headless Service Peers lists.
	Addrs []netip.Prefix `json:"addrs,omitempty"`
	VNI   int            `json:"vni,omitempty"`
	Peers string         `json:"peers,omitempty"`
}

// What a pod has mounted, and the keys of its Secret.
const (
	PodDisk   = "/.kluster/disk"
	PodSecret = "/.kluster/secret"

	// PodKey holds a Pod as JSON.
	PodKey = "pod.json"
	// PodFilesKey holds a tar archive. An empty disk gets all of it; any other gets the files
	// whose PAX record PodSerial is higher than at its last start.
	PodFilesKey = "files.tar"
	PodSerial   = "KLUSTER.serial"
	// PodVotedKey is there once a member of a quorum has run. With an empty disk it must not run again.
	PodVotedKey = "voted"
)

const (
	// PodFile is the Pod as JSON, from when it has become a machine. Each container has a new /dev.
	PodFile = "/dev/.kluster-pod.json"
	// OverlayLink is the interface that has a pod's fixed addresses.
	OverlayLink = "kluster0"
	// PodNotFound is the exit code of "pod pack" and "pod unpack" for a path that does not exist.
	PodNotFound = 44
)

// PodUse is what "kluster-node pod use" prints; see provider.Use.
type PodUse struct {
	CPU                 time.Duration
	Memory, MemoryLimit int64
}
