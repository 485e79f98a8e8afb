package agentapi

import "time"

// InspectRuntime asks what a node would lose with its container runtime.
type InspectRuntime struct {
	// Images holds fully qualified names.
	Images []string
}

// RuntimeInfo is the reply to InspectRuntime.
type RuntimeInfo struct {
	Settings []Setting `json:",omitzero"`
	// Images describes those of the requested images that the node has.
	Images map[string]Image `json:",omitzero"`
	// LostPulls is the value from the last StepRecordLostPulls. An earlier release stored repositories instead.
	LostPulls []string `json:",omitzero"`
}

// Setting is a part of a runtime's configuration that the user wrote. It has no values, because they
// may be secret.
type Setting struct {
	// Source is a path in the node, or the field of the cluster's configuration file, such as "patches.docker".
	Source string
	// Keys is empty if the file has an unknown format.
	Keys []string
}

// UnusedSetting is a part of the user's configuration that has no effect.
type UnusedSetting struct {
	// Source is as in Setting, and Keys are as the user wrote them.
	Source string   `json:"source"`
	Keys   []string `json:"keys"`
	// Override says why kluster overrides the keys. It is empty if the runtime ignores them.
	Override string `json:"override,omitempty"`
	// IgnoredBy names the runtime that ignores the keys, unless that is containerd.
	IgnoredBy string `json:"ignoredBy,omitempty"`
}

// Image describes an image in a node.
type Image struct {
	// Volumes lists the paths of its VOLUME instructions.
	Volumes []string
	IsRoot  bool
	// Error is set instead if the runtime cannot describe the image.
	Error string
}

// TryPulls makes the runtime pull images as it does for the kubelet. Afterwards, the node has the same images
// under the same names as before.
type TryPulls struct {
	// Pulls has arbitrary keys.
	Pulls map[string]ImagePull
	// Timeout limits each pull.
	Timeout time.Duration
}

// ImagePull is the pull of an image for a pod.
type ImagePull struct {
	// Image is as the pod names it.
	Image string
	// Secrets holds the content of the pod's pull secrets.
	Secrets [][]byte
}

// PullOutcome is how a pull ended.
type PullOutcome string

// The values of PullOutcome. The last two say nothing about the runtime.
const (
	Pulled      PullOutcome = "pulled"
	PullFailed  PullOutcome = "failed"
	RateLimited PullOutcome = "rate limited"
	PullUnknown PullOutcome = "unknown"
)

// PullResult is the result of an ImagePull.
type PullResult struct {
	Outcome PullOutcome
	// Error is the runtime's message, or the reason for PullUnknown.
	Error string
}

// Generated maps the paths of the files that kluster generates to digests of its text.
type Generated map[string]string
