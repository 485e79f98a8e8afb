package agentapi

import (
	"path"
	"time"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Daemon is a long-running component: a systemd unit, or else a container of a static pod or of kube-proxy.
type Daemon struct {
	Unit      string `json:",omitzero"`
	Container string `json:",omitzero"`
}

// Restart ends daemons, and lets them start again without the kubelet's back-off. It does not wait for the new
// processes. A static pod first gets its NextManifest, if that exists.
type Restart struct {
	Units      []string `json:",omitzero"`
	Containers []string `json:",omitzero"`
	// AreReplaced is true if the kubelet may have seen new manifests already, as after a rollback.
	AreReplaced bool `json:",omitzero"`
	// AreSuspended is true if the containers cannot handle a signal, and are killed at once.
	AreSuspended bool `json:",omitzero"`
}

// Manifest returns the path of a static pod's manifest.
func Manifest(pod string) string { return path.Join(nodespec.ManifestsDir, pod+".yaml") }

// NextManifest returns the path of the manifest for a static pod's next restart. The kubelet ignores that file.
func NextManifest(pod string) string { return path.Join(nodespec.ManifestsDir, "."+pod+".next") }

// StopBinary ends the processes that run a file.
type StopBinary struct {
	Path string
	// Grace is the time between SIGTERM and SIGKILL.
	Grace time.Duration `json:",omitzero"`
}

// AwaitHealthy waits until a daemon has been healthy for a second, or has exited.
type AwaitHealthy struct {
	Daemon
	// Binary, if set, is the file that it must run.
	Binary string
	// URL is its health endpoint. Without one, the container runtime must answer.
	URL     string
	Timeout time.Duration
}

// TestPod is the name of the manifest of TryPod's pod, and the prefix of its name.
const TestPod = "kluster-probe"

// TryPod starts a pod that needs no API server, pod network or pull, and removes it again. It runs the pause
// image in the node's network, with the runtime's default seccomp profile.
type TryPod struct {
	// Runtime is the container runtime, if the node has not recorded it yet.
	Runtime string `json:",omitzero"`
	Handler string `json:",omitzero"`
	// SandboxOnly is for a shim that may be unable to run a Linux container.
	SandboxOnly bool `json:",omitzero"`
	// ByKubelet makes it a static pod, if the kubelet reads kubeadm's directory and has room for one.
	ByKubelet bool `json:",omitzero"`
	Timeout   time.Duration
}

// TryPlugin runs the VERSION command of a CNI plugin.
type TryPlugin struct {
	Path    string
	Timeout time.Duration
}

// Health is the result of a check.
type Health struct {
	// Problem is empty if the check has passed.
	Problem  string `json:",omitzero"`
	TimedOut bool   `json:",omitzero"`
	// Log has the last lines of a daemon that has failed.
	Log string `json:",omitzero"`
}

// DynamicBinary is a dynamically linked file in the node, and the loader that it names.
type DynamicBinary struct{ Path, Loader string }
