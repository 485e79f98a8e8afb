package reset

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/ops/outcome"
)

// Result is the outcome of a reset.
type Result struct {
	Cluster    string `json:"cluster"`
	Checkpoint string `json:"checkpoint"`
	// Path is "live", "restart" or "hard". docs/reset.md explains them.
	Path string `json:"path"`
	// Hard is true if the reset did a full etcd restore. Reason says why that was needed.
	Hard   bool   `json:"hard"`
	Reason string `json:"reason,omitempty"`
	// Changes lists what was undone. It is empty if etcd was unreadable.
	Changes []Change `json:"changes"`
	// Volumes lists the volumes that were deleted, restored or kept.
	Volumes []VolumeResult `json:"volumes,omitempty"`
	// NodesWithoutData lists the nodes that were not running when a snapshot was saved.
	NodesWithoutData []string `json:"nodesWithoutData,omitempty"`
	// Pods lists the user's pods that started again, as NAMESPACE/NAME.
	Pods []string `json:"restartedPods,omitempty"`
	// KeptPods lists those that kept running, because a restart could have lost files.
	KeptPods []KeptPod `json:"keptPods,omitempty"`
	// LostFiles lists the restarted containers whose files outside volumes did not come back.
	LostFiles []LostFiles `json:"lostFiles,omitempty"`
	// Unchecked lists the restarted pods whose files kluster cannot list, as in gVisor.
	Unchecked []string `json:"unchecked,omitempty"`
	// NotListening lists the restarted pods that did not open all of their ports again.
	NotListening []string `json:"notListening,omitempty"`
	// Restarted lists the pods that started again because of a loaded image, as NAMESPACE/NAME. Finished
	// lists those that ran the old image to completion, and did not run again.
	Restarted []string `json:"restarted,omitempty"`
	Finished  []string `json:"finished,omitempty"`
	Seconds   float64  `json:"seconds"`
	outcome.Outcome
}

// VolumeResult says what a reset did with a volume's directory on a node.
type VolumeResult struct {
	// Action is "stale" if saved files have replaced new ones that the pod needs, "lost" if the saved data did not
	// come back, and "unrecorded" if kluster does not know whether a new emptyDir had data.
	Action VolumeAction `json:"action"`
	Node   string       `json:"node"`
	Path   string       `json:"path"`
	// Pod is set for an emptyDir volume.
	Pod string `json:"pod,omitempty"`
}

// VolumeAction is what a reset did with a volume.
type VolumeAction string

// A volume is kept if the saved state lacks its data, and does not prove that it is new. It is restored empty
// if it was missing or new, and its data was not saved. An emptyDir volume is emptied if its pod runs another
// build.
const (
	VolumeDeleted       VolumeAction = "deleted"
	VolumeRestored      VolumeAction = "restored"
	VolumeRestoredEmpty VolumeAction = "restored-empty"
	VolumeKept          VolumeAction = "kept"
	VolumeEmptied       VolumeAction = "emptied"
	VolumeUnrecorded    VolumeAction = "unrecorded"
	VolumeStale         VolumeAction = "stale"
	VolumeLost          VolumeAction = "lost"
)

// losses holds formats that take the name and the pod of an emptyDir volume that is not as it should be.
var losses = map[VolumeAction]string{
	VolumeRestoredEmpty: "emptyDir %q of pod %s has lost its data, which was not saved",
	VolumeLost:          "emptyDir %q of pod %s has lost its saved data, because a container started before the restore",
	VolumeStale:         "emptyDir %q of pod %s has its saved data, but the pod also needs the new files of its init containers",
}

// describeLosses describes the files that the reset did not bring back.
func (r *Result) describeLosses() []string {
	var all []string
	for _, lost := range r.LostFiles {
		all = append(all, lost.String())
	}
	for _, v := range r.Volumes {
		if format, isLoss := losses[v.Action]; isLoss && v.Pod != "" {
			all = append(all, fmt.Sprintf(format, path.Base(v.Path), v.Pod))
		}
	}
	return all
}

// err returns an error if files did not come back.
func (r *Result) err(title string) error {
	all := r.describeLosses()
	if len(all) == 0 {
		return nil
	}

	hint := failure.Hint("keep data in a PVC, or in an emptyDir of up to %d MiB; then seed it again, and save a new checkpoint", emptyDirLimit>>20)
	if slices.ContainsFunc(r.Volumes, func(v VolumeResult) bool { return v.Action == VolumeStale }) {
		hint = failure.Hint("give the init containers an emptyDir that the other containers only read")
	}
	return failure.New(fmt.Sprintf("cluster %q differs from %s: %s", r.Cluster, title, strings.Join(all, "; ")), failure.Exit(failure.CodeTests), hint)
}
