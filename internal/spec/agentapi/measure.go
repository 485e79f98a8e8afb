package agentapi

import "k8s.io/apimachinery/pkg/types"

// Measure asks for what the statuses of pods do not show.
type Measure struct {
	Pods []types.UID
	// Probes holds the probes to run once, by container ID.
	Probes map[string]Probe `json:",omitzero"`
	// Sockets holds the paths of Unix sockets to connect to.
	Sockets []string `json:",omitzero"`
}

// Measured is the result of Measure.
type Measured struct {
	Listeners map[types.UID][]Listener `json:",omitzero"`
	// Failing lists the IDs of the containers that failed their probe.
	Failing []string `json:",omitzero"`
	// Sockets lists those that accept connections.
	Sockets []string `json:",omitzero"`
}

// Listener is a TCP port on which a pod listens.
type Listener struct {
	Port int `json:"port"`
	// Loopback is true if the port is bound only to loopback addresses.
	Loopback bool `json:"loopback,omitzero"`
}
