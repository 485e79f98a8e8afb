// Package agentapi defines the request that kluster sends to the agent in a node, and its reply. Both
// are JSON, on the standard input and output of "kluster-node call VERSION".
package agentapi

import (
	"k8s.io/apimachinery/pkg/types"
)

// Version changes whenever kluster needs a newer agent. kluster copies its own agent into a node that
// has another version.
const Version = "6"

// ExitUnsupported is the exit status of an agent that has another version, or none.
const ExitUnsupported = 2

// Request holds operations. The agent runs those that are set, in this order, until one fails. They
// can be combined because starting a process in a node takes longer than most of them.
type Request struct {
	// SaveConfig copies the node's configuration files for the checkpoint with this ID.
	SaveConfig string `json:",omitzero"`
	// KeepConfig puts the current version of these files into all saved copies.
	KeepConfig []string `json:",omitzero"`
	// SaveEdits and RestoreEdits keep the user's edits of generated files across a swap, for nodes whose
	// own agent does not. RestoreEdits restarts a running runtime if it changes a file.
	SaveEdits, RestoreEdits bool          `json:",omitzero"`
	RecordPulls             *RecordPulls  `json:",omitzero"`
	FollowSwap              *FollowSwap   `json:",omitzero"`
	RepairConfig            *RepairConfig `json:",omitzero"`

	Suspend *Suspend `json:",omitzero"`
	// AddTodo and DropTodo edit the list of the volumes that a reset has yet to restore.
	AddTodo, DropTodo []string   `json:",omitzero"`
	Etcd              *Etcd      `json:",omitzero"`
	StageEtcd         *StageEtcd `json:",omitzero"`
	SwapEtcd          *SwapEtcd  `json:",omitzero"`
	// CheckControlPlane fails unless the node's control plane components are healthy.
	CheckControlPlane bool `json:",omitzero"`
	// Restart replaces suspended components.
	Restart []string `json:",omitzero"`
	// Kill ends the processes of suspended pods.
	Kill   []types.UID `json:",omitzero"`
	Forget *Forget     `json:",omitzero"`
	// Hold keeps the containers of forgotten pods from starting. Fill restores the data of those pods that
	// are ready for it within a second, and lets their containers start. Unhold only does the latter.
	Hold, Fill, Unhold []Seed        `json:",omitzero"`
	Release            *Release      `json:",omitzero"`
	RestorePulls       *RestorePulls `json:",omitzero"`
	Record             *Record       `json:",omitzero"`
	CompareFiles       *CompareFiles `json:",omitzero"`
	// FindLostData compares volumes with their saved copies, once their pods have started.
	FindLostData []NewVolume `json:",omitzero"`

	Inspect *Inspect `json:",omitzero"`
	Measure *Measure `json:",omitzero"`
	Config  bool     `json:",omitzero"`
	// Images works like Node.Images, but also while the kubelet is stopped.
	Images         bool            `json:",omitzero"`
	Volumes        *ListVolumes    `json:",omitzero"`
	InspectRuntime *InspectRuntime `json:",omitzero"`
	// UnusedSettings asks for the user's settings that have no effect.
	UnusedSettings bool `json:",omitzero"`
	// PullSetup asks for a digest of the files that affect pulls.
	PullSetup bool      `json:",omitzero"`
	TryPulls  *TryPulls `json:",omitzero"`
	// ClearHistory drops the kept logs, exits and deleted objects.
	ClearHistory bool `json:",omitzero"`
}

// Reply holds the results of the operations that have one.
type Reply struct {
	Etcd    EtcdReply         `json:",omitzero"`
	Filled  []Filled          `json:",omitzero"`
	Files   []FileChange      `json:",omitzero"`
	Node    Node              `json:",omitzero"`
	Config  Config            `json:",omitzero"`
	Images  map[string]string `json:",omitzero"`
	Volumes []Volume          `json:",omitzero"`
	// LostData lists the directories of Request.FindLostData that lack saved files.
	LostData []string `json:",omitzero"`
	// Measured answers Request.Measure.
	Measured       Measured        `json:",omitzero"`
	Edits          Edits           `json:",omitzero"`
	Runtime        RuntimeInfo     `json:",omitzero"`
	UnusedSettings []UnusedSetting `json:",omitzero"`
	PullSetup      string          `json:",omitzero"`
	// Pulls has a result for each pull of Request.TryPulls, by its key.
	Pulls map[string]PullResult `json:",omitzero"`
	// Error says why an operation failed.
	Error string `json:",omitzero"`
}

// The components that Suspend and Restart accept.
const (
	ControllerManager = "kube-controller-manager"
	Scheduler         = "kube-scheduler"
	NetworkAgent      = "kluster-network"
)

// Suspend stops the processes of pods and components without ending them. The kubelet and systemd
// would replace killed ones at once.
type Suspend struct {
	Pods       []types.UID
	Components []string
}

// Forget waits until the kubelet would treat killed pods as new ones.
type Forget struct {
	Pods []types.UID
	// BackOff restarts the kubelet, because nothing else makes it forget a container's crashes.
	BackOff bool
}

// Release waits until the kubelet has cleaned up after killed pods, and removes volume directories.
type Release struct {
	Pods []types.UID
	Dirs []string
}
