package faultspec

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Active describes a fault that has been injected or is about to be injected.
type Active struct {
	ID      string            `json:"id"`
	Cluster string            `json:"cluster"`
	Kind    Kind              `json:"kind"`
	Nodes   []string          `json:"nodes"`
	Params  map[string]string `json:"params,omitempty"`
	Since   time.Time         `json:"since"`
	// Until is the time at which the fault expires. It equals Since if there is nothing to undo.
	Until time.Time `json:"until"`
	Undo  Undo      `json:"undo"`
	// TargetPods and PeerPods name the pods that a fault of pods affects now.
	TargetPods []string `json:"targetPods,omitempty"`
	PeerPods   []string `json:"peerPods,omitempty"`
	// Unaffected describes what a fault of pods selects but cannot affect.
	Unaffected []string `json:"unaffected,omitempty"`
}

// Lasts reports whether the fault needs to be undone.
func (a Active) Lasts() bool { return a.Until.After(a.Since) }

// String returns a description such as "partition of c-worker-1, c-worker-2".
func (a Active) String() string {
	if pods := a.Params[ParamPods]; pods != "" {
		return fmt.Sprintf("%s of pods %s", a.Kind, pods)
	}
	return fmt.Sprintf("%s of %s", a.Kind, strings.Join(a.Nodes, ", "))
}

// Order is the request that kluster sends to a node to inject a fault there.
type Order struct {
	Active
	// Node is the name of the node that must apply the fault.
	Node string `json:"node"`
	// Peers are the nodes on the other side of a network fault.
	Peers []Peer `json:"peers,omitempty"`
	// Pods replaces Peers if the targets are pods. Nodes then lists the nodes that run them.
	Pods *PodTraffic `json:"pods,omitempty"`
}

// Peer is a node on the other side of a network fault. In is true if traffic from the peer is
// affected, and Out if traffic to the peer is.
type Peer struct {
	Name  string       `json:"name"`
	Addrs []netip.Addr `json:"addrs"`
	In    bool         `json:"in"`
	Out   bool         `json:"out"`
}

// OverdueTimeout is the timeout for cleaning up faults that expired but were never undone. A
// process runs this cleanup before it starts its own work.
const OverdueTimeout = 30 * time.Second

// StateDir is the directory in which a node has a JSON file for each of its active faults.
const StateDir = "/run/kluster/faults"

// UndoUnit returns the name, without suffix, of the systemd timer and service that undo a fault on
// a node.
func UndoUnit(id string) string { return "kluster-undo-" + id }

// idForm matches a fault ID, which is used in the names of units, nftables tables and files.
var idForm = regexp.MustCompile(`^[a-z0-9]{6,32}$`)

// CheckID returns an error if id is not a valid fault ID.
func CheckID(id string) error {
	if !idForm.MatchString(id) {
		return fmt.Errorf("invalid fault ID %q", id)
	}
	return nil
}

// Check validates a fault request sent to a node. The request is treated as untrusted input.
func (o Order) Check() error {
	if err := CheckID(o.ID); err != nil {
		return err
	}
	for _, p := range o.Peers {
		if slices.ContainsFunc(p.Addrs, func(a netip.Addr) bool { return !a.IsValid() }) {
			return fmt.Errorf("peer %s has an invalid address", p.Name)
		}
	}
	spec := Spec{Kind: o.Kind, Nodes: o.Nodes, For: o.Until.Sub(o.Since), Params: o.Params}
	if o.Pods != nil {
		spec.Nodes = nil
	}
	_, err := spec.Complete()
	return err
}

// CodeRefused is the exit status of "kluster-node fault" if the node is temporarily or permanently
// unable to apply the fault. The node is left unchanged.
const CodeRefused = 3
