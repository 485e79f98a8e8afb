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
	// Addresses are the pod's IPs at the checkpoint. A volume to which an init container writes a new one stays new.
	Addresses []string
	// InitEnded, if set, is when After had ended at the checkpoint. A volume that did not change later stays new.
	InitEnded time.Time `json:",omitzero"`
}

// HeldMessage is part of the Event with which the kubelet reports a held container.
const HeldMessage = "create container log directory"

// Filled is the outcome of a Seed.
type Filled struct {
	Pod types.UID
	// Outcomes is keyed by directory.
	Outcomes map[string]Outcome
	// Addresses are the pod's new IPs, if it has init containers.
	Addresses []string
}

// Outcome is what has become of a saved emptyDir volume.
type Outcome string

// A volume is regenerated if only init containers had written it, so that it has no data to lose.
const (
	Restored    Outcome = "restored"
	Regenerated Outcome = "regenerated"
	LeftNew     Outcome = "left new"
)

// NewVolume is an emptyDir volume that was left new.
type NewVolume struct {
	Dir, Archive               string
	OldAddresses, NewAddresses []string
}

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
