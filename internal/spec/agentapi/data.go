package agentapi

import (
	"time"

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
	// InitStarted and InitEnded are when its init containers had run, up to After.
	InitStarted, InitEnded time.Time `json:",omitzero"`
	Publication            Publication
}

// Publication says whether a pod's init containers have changed API objects since it started again.
type Publication string

// The values of Publication.
const (
	NotPublished Publication = ""
	MayPublish   Publication = "unknown"
	Published    Publication = "published"
)

// HeldMessage is part of the Event with which the kubelet reports a held container.
const HeldMessage = "create container log directory"

// Filled is the outcome of a Seed.
type Filled struct {
	Pod types.UID
	// Outcomes is keyed by directory.
	Outcomes map[string]Outcome
	// IsUndecided is true if the pod stays held, because the outcome depends on Seed.Publication.
	IsUndecided bool
}

// Outcome is what has become of a saved emptyDir volume.
type Outcome string

// The values of Outcome.
const (
	Restored Outcome = "restored"
	// Stale is like Restored, but a saved file has replaced one with the pod's new address.
	Stale Outcome = "stale"
	// Regenerated means that only init containers had written the volume, and the pod needs their new files.
	Regenerated Outcome = "regenerated"
	// TooLate means that a container has started before the data was back.
	TooLate Outcome = "too late"
)

// CompareFiles compares the files that containers have outside volumes. It ignores logs, caches and PID
// files.
type CompareFiles struct {
	ID string
	// Restarted pods must have their files of the checkpoint again.
	Restarted []types.UID
	// Kept pods must also have exactly the files that they had after the last reset, except for those that
	// they keep changing while no test runs.
	Kept []types.UID
}

// FileChange lists the files of a container that fail the comparison.
type FileChange struct {
	Pod       types.UID
	Container string
	// Paths holds the first few of Count files.
	Paths []string
	Count int
}
