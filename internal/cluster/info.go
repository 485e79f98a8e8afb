package cluster

import "time"

// Summary describes a newly created cluster.
type Summary struct {
	Name       string        `json:"name"`
	Kubernetes string        `json:"kubernetesVersion"`
	Runtime    string        `json:"runtime"`
	CNI        string        `json:"cni"` // the pod network
	Image      string        `json:"image"`
	Server     string        `json:"server"`  // "https://127.0.0.1:40123"
	Context    string        `json:"context"` // kubeconfig context name
	Kubeconfig string        `json:"kubeconfig"`
	Nodes      []NodeInfo    `json:"nodes"`
	Addons     []string      `json:"addons,omitempty"`
	Notes      []string      `json:"notes,omitempty"`
	Took       time.Duration `json:"-"`
	Seconds    float64       `json:"seconds"`
}

// Info describes the current state of a cluster.
type Info struct {
	Name       string     `json:"name"`
	Kubernetes string     `json:"kubernetesVersion"`
	Runtime    string     `json:"runtime"` // comma-separated if the nodes differ
	State      string     `json:"state"`   // "running", "stopped", "paused", "degraded", "creating", "incomplete", "unknown"
	Server     string     `json:"server"`
	Created    time.Time  `json:"created"`
	Ephemeral  bool       `json:"ephemeral"`     // may not survive a power failure of the host
	CNI        string     `json:"cni,omitempty"` // pod network chosen at creation; empty if an older kluster created the cluster
	Nodes      []NodeInfo `json:"nodes"`
}

// NodeInfo describes a node or the load balancer of a cluster.
type NodeInfo struct {
	Cluster   string   `json:"cluster"`
	Name      string   `json:"name"`
	Role      string   `json:"role"`
	State     string   `json:"state"`
	Addresses []string `json:"addresses"`
	Image     string   `json:"image"`
	Runtime   string   `json:"runtime,omitempty"` // container runtime
	// KubernetesVersion is the version of the node's binaries, such as "v1.36.3".
	KubernetesVersion string `json:"kubernetesVersion,omitempty"`
	// Replaced names the components that were replaced with "kluster component set".
	Replaced []string `json:"replaced,omitempty"`
}
