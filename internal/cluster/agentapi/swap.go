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
	// LostAccess is the value from the last RecordPulls.
	LostAccess map[string]Access `json:",omitzero"`
}

// Setting is a part of a runtime's configuration that the user wrote. It has no values, because they
// may be secret.
type Setting struct {
	// Source is a path in the node, or the field of the cluster's configuration file, such as "patches.docker".
	Source string
	// Keys is empty if the file has an unknown format.
	Keys []string
	// IsEdit is true if kluster generated the file.
	IsEdit bool
}

// Image describes an image in a node.
type Image struct {
	// Volumes lists the paths of its VOLUME instructions.
	Volumes []string
	IsRoot  bool
	// IsPulled is true if the image came from a registry for which kluster configures no mirror.
	IsPulled bool
}

// Access says how far a runtime gets in a repository, without a pod's pull secrets.
type Access string

// The values of Access, from worst to best.
const (
	Unreachable Access = "unreachable"
	Denied      Access = "denied"
	Readable    Access = "readable"
)

// IsBelow reports whether a is worse than other.
func (a Access) IsBelow(other Access) bool {
	rank := map[Access]int{Denied: 1, Readable: 2}
	return rank[a] < rank[other]
}

// ProbeRegistries makes the runtime look up a tag that does not exist in each repository. It downloads
// nothing, and changes no image.
type ProbeRegistries struct {
	Repositories []string
	Timeout      time.Duration
}

// RegistryProbe is the result for one repository.
type RegistryProbe struct {
	Access Access
	// Error is the runtime's message.
	Error string
}

// RecordPulls stores what the next swap cannot find out by itself.
type RecordPulls struct {
	// Images names the pulled images. Their copies look like loaded ones.
	Images []string
	// LostAccess holds the access that an earlier runtime had, for each repository in which the
	// current one has less.
	LostAccess map[string]Access
}

// Generated maps the paths of the files that kluster generates to digests of its text.
type Generated map[string]string

// Edits is the reply to SaveEdits.
type Edits struct {
	Generated Generated
	// AnySaved is true if the node has a saved edit for any runtime.
	AnySaved bool
}
