package agentapi

import (
	"net/http"
	"path"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/cluster/nodespec"
)

// Inspect selects the optional parts of a Node.
type Inspect struct {
	Objects, Probes bool
	// UnlessFaulty fails at once if a fault is active, because that could delay the rest.
	UnlessFaulty bool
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
	Created         time.Time
	Running, Exited bool
	// HasProcess comes from the kernel, which knows of an exit before the runtime does.
	HasProcess bool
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

	// The other fields need ListVolumes.Measure. Fingerprint changes with every change to a file.
	Fingerprint string    `json:",omitzero"`
	Files       int       `json:",omitzero"`
	Bytes       int64     `json:",omitzero"`
	Changed     time.Time `json:",omitzero"`
	TmpfsSize   int64     `json:",omitzero"`
}

// PodsDir holds the kubelet's directory for each pod.
const PodsDir = "/var/lib/kubelet/pods"

// EmptyDir returns the directory of an emptyDir volume.
func EmptyDir(pod types.UID, name string) string {
	return path.Join(PodsDir, string(pod), "volumes/kubernetes.io~empty-dir", name)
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
}

// Probe is a readiness probe. It has a command, a URL or a TCP address.
type Probe struct {
	Command []string      `json:"command,omitzero"`
	URL     string        `json:"url,omitzero"`
	Header  http.Header   `json:"header,omitzero"`
	Address string        `json:"address,omitzero"`
	Timeout time.Duration `json:"timeout"`
}

// Record updates the Proof of a checkpoint. It keeps the parts that are nil here.
type Record struct {
	ID         string
	Containers map[string]*Probe
	Images     map[string]string
	// These list the directories whose fingerprints are taken now.
	Pristine, Started []string
}
