package agentapi

import (
	"net/http"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Inspect selects the optional parts of a Node.
type Inspect struct {
	Objects, Probes, Layers bool
	// UnlessFaulty fails at once if a fault is active, because that could delay the rest.
	UnlessFaulty bool
	// PortsOf lists the pods for Node.Ports.
	PortsOf []types.UID `json:",omitzero"`
	// Refresh first pulls the node's tags of the local registry again, except for those in Loaded.
	Refresh bool
	Loaded  []string `json:",omitzero"`
}

// Node is the state of a node as the node itself shows it.
type Node struct {
	Conf nodespec.Node
	// Objects holds the API server's entries in etcd. It is empty if etcd does not respond.
	Objects []KeyValue
	// Down names a component that is not working, if there is one.
	Down         string
	StoppedUnits []string

	// Pods lists the pods that have processes, except static pods. Those in Active are not suspended.
	Pods, Active []types.UID
	// Crashed lists the pods of which a container has exited since the history was cleared.
	Crashed    []types.UID
	Containers []Container
	// Images maps fully qualified tags to image IDs. It is nil if the runtime does not respond.
	Images map[string]string
	// Proofs is keyed by checkpoint ID.
	Proofs map[string]Proof
	// Unready lists the IDs of the containers that fail their Probe now.
	Unready []string
	// Ports holds the TCP ports on which pods listen.
	Ports map[types.UID][]int
	// Pulls is keyed by file name.
	Pulls map[string]Pull

	// These show what an interrupted reset has left to do.
	Suspended                          []types.UID
	ControllersSuspended, HalfRestored bool
	Todo                               []string
}

// Container is a container in the runtime, running or not.
type Container struct {
	ID, Name        string
	Pod             types.UID
	Attempt         uint32
	Running, Exited bool
	// HasProcess comes from the kernel, which knows of an exit before the runtime does.
	HasProcess bool
	// HidesFiles is true if the node cannot list what it has written, as in gVisor. It needs Inspect.Layers.
	HidesFiles bool `json:",omitzero"`
}

// ListVolumes lists the emptyDir volumes, and the directories in Roots.
type ListVolumes struct {
	Roots []string
	// Measure walks through each volume.
	Measure bool
}

// Volume is the directory of a volume.
type Volume struct {
	Dir string
	// Pod is set for an emptyDir volume.
	Pod types.UID `json:",omitzero"`

	// The other fields need ListVolumes.Measure. Fingerprint changes with every change to a file, and
	// WithoutLogs with every change to a file that is not a log.
	Fingerprint, WithoutLogs string `json:",omitzero"`
	Files                    int    `json:",omitzero"`
	Bytes                    int64  `json:",omitzero"`
	TmpfsSize                int64  `json:",omitzero"`
}

// ProofVersion is the format version of Proof.
const ProofVersion = 1

// Proof describes a node when it last equaled a checkpoint. It is a stored format: fields may be added,
// but never changed.
type Proof struct {
	Version int `json:"version"`
	// Containers maps the IDs of the running containers to their readiness probes, which may be nil.
	Containers map[string]*Probe `json:"containers"`
	Images     map[string]string `json:"images"`
	// These map directories to fingerprints: Pristine with exactly the saved data, and Started with what
	// the pods then wrote while they started.
	Pristine map[string]string `json:"pristine"`
	Started  map[string]string `json:"started"`
	// WithoutLogs is like Started, for Volume.WithoutLogs.
	WithoutLogs map[string]string `json:"withoutLogs,omitzero"`

	// The other fields describe the time of the checkpoint, and are nil if an older release saved it.
	// Builds holds the IDs of the images that wrote its data, by tag.
	Builds map[string]string `json:"builds,omitzero"`
	// Pods holds the user's pods.
	Pods map[types.UID]SavedPod `json:"pods,omitzero"`
	// Pulls holds the content of the kubelet's pull records, by file name.
	Pulls map[string]string `json:"pulls,omitzero"`
}

// SavedPod is what a pod's object does not show.
type SavedPod struct {
	// Ports are the TCP ports on which it listened.
	Ports []int `json:"ports,omitzero"`
	// HasFiles is true if it had files that were not saved, and no restart has brought them back yet.
	HasFiles bool `json:"hasFiles,omitzero"`
	// Unsaved lists the directories of its emptyDir volumes whose files are among those.
	Unsaved []string `json:"unsaved,omitzero"`
}

// Probe is a readiness or liveness probe. It has a command, a URL or a TCP address.
type Probe struct {
	Command []string      `json:"command,omitzero"`
	URL     string        `json:"url,omitzero"`
	Header  http.Header   `json:"header,omitzero"`
	Address string        `json:"address,omitzero"`
	Timeout time.Duration `json:"timeout"`
}

// Record updates the Proof of a checkpoint. It keeps the parts that are nil here.
type Record struct {
	ID             string
	Containers     map[string]*Probe
	Images, Builds map[string]string
	// These list the directories whose fingerprints are taken now.
	Pristine, Started []string
	// Pods, if not nil, are the user's pods of a new checkpoint or snapshot. Their ports and files are recorded.
	Pods       []NewPod
	SavesPulls bool
}

// NewPod is a pod of a checkpoint or snapshot that is being saved.
type NewPod struct {
	UID types.UID
	// ReadySince is zero if the pod is not Ready.
	ReadySince time.Time
	// Unsaved lists the directories of its emptyDir volumes whose data is not saved.
	Unsaved []string
}

// SnapshotProofPrefix starts the ID of a snapshot's proof. A node cannot tell when a snapshot is deleted, so it
// keeps only the newest of these.
const SnapshotProofPrefix = "snapshot-"

// Pull is the kubelet's record of the names and credentials with which pods may use a pulled image.
type Pull struct {
	// Text is the content of the file.
	Text string
	// Image is the ID of the image, or "" if it is gone.
	Image string
}

// RestorePulls removes images, edits the pull records, and restarts the kubelet, which caches them.
type RestorePulls struct {
	Images []string
	// Records holds the new content by file name, or "" to remove the file.
	Records map[string]string
}
