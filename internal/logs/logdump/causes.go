package logdump

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster/nodespec"
)

// Kind is the category of a Cause.
type Kind string

// Problem categories, root causes first: each can lead to those listed after it.
const (
	KindNodeStopped   Kind = "node-stopped"
	KindDiskPressure  Kind = "disk-pressure"
	KindUnit          Kind = "unit"
	KindAPI           Kind = "api"
	KindControlPlane  Kind = "control-plane"
	KindNotReady      Kind = "node-not-ready"
	KindPressure      Kind = "node-pressure"
	KindOOM           Kind = "oom"
	KindImagePull     Kind = "image-pull"
	KindStart         Kind = "container-start"
	KindCrashLoop     Kind = "crash-loop"
	KindUnschedulable Kind = "unschedulable"
)

var kinds = []Kind{
	KindNodeStopped, KindDiskPressure, KindUnit, KindAPI, KindControlPlane, KindNotReady, KindPressure, KindOOM, KindImagePull, KindStart,
	KindCrashLoop, KindUnschedulable,
}

// Cause is a problem found in the cluster that may explain a failure.
type Cause struct {
	Kind Kind `json:"kind"`
	// Node is the affected machine. Object is the affected systemd unit, image or
	// NAMESPACE/POD/CONTAINER. Either is "" if unknown.
	Node   string `json:"node,omitempty"`
	Object string `json:"object,omitempty"`
	// Text describes the problem in one sentence without a final period.
	Text string `json:"text"`
	// Image is set if the problem is a container whose image cannot be pulled.
	Image string `json:"image,omitempty"`
	// ExitCode is set if the problem is a container that exited.
	ExitCode *int `json:"exitCode,omitempty"`
	// Times is the number of matching log lines, or 0 if they are not counted.
	Times int `json:"times,omitempty"`
	// Line is the last relevant log line.
	Line string `json:"line,omitempty"`
	// File is the exported file that has the details.
	File string `json:"file,omitempty"`

	// These flags keep a problem from being listed twice:
	//   - redundantWithAPI: omit the problem if the API server is up, as it has more detail.
	//   - kernel: an OOM kill from dmesg. Omit it if the node has one from another source.
	redundantWithAPI, kernel bool
}

// causes returns the problems that may explain a failure, most likely first.
func (e *export) causes() []Cause {
	all := append([]Cause{}, e.findings...) // non-nil, so that JSON shows [] instead of null
	if e.api.answers {
		all = append(all, nodeCauses(e.api.nodes)...)
		all = append(all, podCauses(e.api.pods, e.taken)...)
	} else {
		for _, n := range e.nodes {
			all = append(all, containerCauses(n.Name, n.file(containersFile), n.containers)...)
			if n.asked && n.Role == string(nodespec.RoleControlPlane) {
				all = append(all, controlPlaneCauses(n.Name, n.file(containersFile), n.containers)...)
			}
		}
	}
	oomIn := map[string]bool{}
	stopped := map[string]bool{}
	for _, c := range all {
		oomIn[c.Node] = oomIn[c.Node] || c.Kind == KindOOM && !c.kernel
		stopped[c.Node] = stopped[c.Node] || c.Kind == KindNodeStopped
	}
	all = slices.DeleteFunc(all, func(c Cause) bool {
		return c.redundantWithAPI && e.api.answers || c.kernel && oomIn[c.Node] || c.Kind == KindNotReady && stopped[c.Node]
	})
	for i := range all {
		e.addLine(&all[i])
	}
	return inOrder(all)
}

// addLine adds the affected container's last log line to c.
func (e *export) addLine(c *Cause) {
	if c.Line != "" || c.Object == "" {
		return
	}
	for _, n := range e.nodes {
		if last, ok := n.lastLines[c.Object]; ok && (c.Node == "" || c.Node == n.Name) {
			c.Line, c.File = last.text, last.file
			return
		}
	}
}

// inOrder sorts causes by kind, with kube-system pods first within each kind, and removes
// duplicates.
func inOrder(all []Cause) []Cause {
	slices.SortStableFunc(all, func(a, b Cause) int {
		return cmp.Or(
			cmp.Compare(slices.Index(kinds, a.Kind), slices.Index(kinds, b.Kind)), inKubeSystem(b)-inKubeSystem(a),
			strings.Compare(a.Node, b.Node), strings.Compare(a.Object, b.Object), strings.Compare(a.Text, b.Text),
		)
	})
	return slices.CompactFunc(all, func(a, b Cause) bool {
		return a.Kind == b.Kind && a.Node == b.Node && a.Object == b.Object && a.Text == b.Text
	})
}

func inKubeSystem(c Cause) int {
	if strings.HasPrefix(c.Object, "kube-system/") {
		return 1
	}
	return 0
}
