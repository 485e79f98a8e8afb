package agentapi

import (
	"k8s.io/apimachinery/pkg/types"
)

// Seed describes the saved emptyDir volumes of a pod that starts again. The pod gets their data after
// the kubelet and its init containers have set up the volumes, as if its other containers had restarted.
type Seed struct {
	Pod             types.UID
	Namespace, Name string
	// Archives maps the directory of each volume to its saved copy.
	Archives map[string]string
	// After names the last init container that mounts one of the volumes, if any does. Held names the
	// containers that start later.
	After string
	Held  []string
	// Addresses are the pod's IPs at the checkpoint.
	Addresses []string
}

// HeldMessage is part of the Event with which the kubelet reports a held container.
const HeldMessage = "create container log directory"

// Filled is the outcome of a Seed.
type Filled struct {
	Pod types.UID
	// Outcomes is keyed by directory.
	Outcomes map[string]Outcome
}

// Outcome is what has become of a saved emptyDir volume.
type Outcome string

// The values of Outcome.
const (
	Restored Outcome = "restored"
	// Replaced is like Restored, but the saved data lacks something that the init containers have just written.
	Replaced Outcome = "replaced"
	// Stale is like Replaced, for a file with the pod's new address.
	Stale Outcome = "stale"
	// TooLate means that a container has started before the data was back.
	TooLate Outcome = "too late"
)

// CompareFiles compares the files that a checkpoint or snapshot lacks: those outside volumes, and those in
// SavedPod.Unsaved. It ignores logs, caches, PID files, and text files that keep changing while no test runs.
type CompareFiles struct {
	ID string
	// Restarted pods must have their files of the checkpoint again.
	Restarted []types.UID
	// Kept pods must also have exactly the files that they had after the last reset.
	Kept []types.UID
}

// FileChange lists the files of a container or an emptyDir volume that fail the comparison.
type FileChange struct {
	Pod types.UID
	// Either Container or Dir is set.
	Container, Dir string
	// Paths holds the first few of Count files.
	Paths []string
	Count int
	// AreBusy is true if a kept pod was still changing all of them, so that a test need not be the cause.
	AreBusy bool
	// AreHidden is true if a container has restarted whose files the node cannot list. Count is then 0.
	AreHidden bool
}
