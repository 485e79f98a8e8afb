// Package agentapi defines the request that kluster sends to the agent in a node, and its reply. Both
// are JSON, on the standard input and output of "kluster-node call VERSION".
//
// "kluster-node session VERSION" answers one request after the other. It ends when its input is closed, or has
// had no heartbeat for SessionTimeout. It then cancels the running step, and rolls back its BuildTransaction.
package agentapi

import (
	"time"

	"k8s.io/apimachinery/pkg/types"
)

// Version changes whenever kluster needs a newer agent. kluster copies its own agent into a node that
// has another version.
const Version = "11"

// UpdatedAgent is the path of that copy.
const UpdatedAgent = "/var/lib/kubelet/kluster/agent-" + Version + "/kluster-node"

// ExitUnsupported is the exit status of an agent that has another version, or none.
const ExitUnsupported = 2

// A session's heartbeat is a newline.
const (
	SessionHeartbeat = 5 * time.Second
	SessionTimeout   = time.Minute
)

// Reply holds the results of the steps that have one.
type Reply struct {
	Etcd    EtcdReply         `json:",omitzero"`
	Filled  []Filled          `json:",omitzero"`
	Files   []FileChange      `json:",omitzero"`
	Node    Node              `json:",omitzero"`
	Config  Config            `json:",omitzero"`
	Images  map[string]string `json:",omitzero"`
	Volumes []Volume          `json:",omitzero"`
	// InitOnly answers StepFindInitOnly.
	InitOnly []string `json:",omitzero"`
	// Measured answers StepMeasure.
	Measured       Measured        `json:",omitzero"`
	Generated      Generated       `json:",omitzero"`
	DefaultOCI     string          `json:",omitzero"`
	Runtime        RuntimeInfo     `json:",omitzero"`
	UnusedSettings []UnusedSetting `json:",omitzero"`
	PullSetup      string          `json:",omitzero"`
	// Pulls has a result for each pull of StepTryPulls, by its key.
	Pulls map[string]PullResult `json:",omitzero"`
	// Health answers StepAwaitHealthy, StepTryPod and StepTryPlugin.
	Health           Health   `json:",omitzero"`
	PID              int      `json:",omitzero"`
	MissingLibraries []string `json:",omitzero"`
	// Error says why a step failed.
	Error string `json:",omitzero"`
}

// Components of a control plane node.
const (
	EtcdServer        = "etcd"
	APIServer         = "kube-apiserver"
	ControllerManager = "kube-controller-manager"
	Scheduler         = "kube-scheduler"
	NetworkAgent      = "kluster-network"
)

// ControlPlane lists kubeadm's static pods.
var ControlPlane = []string{EtcdServer, APIServer, ControllerManager, Scheduler}

// Suspend stops the processes of pods and components without ending them. The kubelet and systemd
// would replace killed ones at once.
type Suspend struct {
	Pods       []types.UID
	Components []string
}

// Forget waits until the kubelet would treat killed pods as new ones.
type Forget struct {
	Pods []types.UID
	// RestartKubelet makes it forget the pods' crashes and statuses too.
	RestartKubelet bool
	// HasPlugins gives device plugins and CSI drivers time to register with a restarted kubelet.
	HasPlugins bool
}

// Release waits until the kubelet has cleaned up after killed pods, and removes volume directories.
type Release struct {
	Pods []types.UID
	Dirs []string
}
