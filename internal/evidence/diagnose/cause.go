package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Kind is the category of a Cause.
type Kind string

// These kinds concern the cluster itself.
const (
	KindNodeStopped  Kind = "node-stopped"
	KindDiskPressure Kind = "disk-pressure"
	KindUnit         Kind = "unit"
	KindAPI          Kind = "api"
	KindControlPlane Kind = "control-plane"
	KindNotReady     Kind = "node-not-ready"
	KindPressure     Kind = "node-pressure"
	KindOverload     Kind = "host-overload"
)

// These kinds concern a workload.
const (
	KindOOM           Kind = "oom"
	KindPanic         Kind = "panic"
	KindDataRace      Kind = "data-race"
	KindDenied        Kind = "denied"
	KindImagePull     Kind = "image-pull"
	KindStart         Kind = "container-start"
	KindCrashLoop     Kind = "crash-loop"
	KindExit          Kind = "exit"
	KindUnschedulable Kind = "unschedulable"
	KindWaiting       Kind = "waiting"
	KindReference     Kind = "reference"
	KindBlocked       Kind = "network-policy"
	KindAPIWarning    Kind = "api-warning"
	KindStatus        Kind = "status"
	KindLogErrors     Kind = "log-errors"
	KindWarning       Kind = "warning"
)

// In these lists, each kind can cause those after it.
var (
	clusterKinds = []Kind{
		KindNodeStopped, KindDiskPressure, KindUnit, KindAPI, KindControlPlane, KindNotReady, KindPressure, KindOverload,
	}
	workloadKinds = []Kind{
		KindOOM, KindPanic, KindDataRace, KindDenied, KindImagePull, KindStart, KindCrashLoop, KindExit, KindUnschedulable,
		KindWaiting, KindReference, KindBlocked, KindAPIWarning, KindStatus, KindLogErrors, KindWarning,
	}
	// Kinds lists all kinds in order.
	Kinds = slices.Concat(clusterKinds, workloadKinds)
)

// Cause is a problem found in the cluster that may explain a failure.
type Cause struct {
	Kind Kind `json:"kind"`
	// Node is the affected machine. Object is the affected systemd unit, image, user, NAMESPACE/NAME
	// or NAMESPACE/POD/CONTAINER. Either is "" if unknown.
	Node   string `json:"node,omitempty"`
	Object string `json:"object,omitempty"`
	// Text describes the problem in one sentence without a final period.
	Text string `json:"text"`
	// Runtime is the container runtime, as Kubernetes names it, if the problem is a pod's state or an exit.
	Runtime string `json:"runtime,omitempty"`
	// Image is set if the problem is a container whose image cannot be pulled.
	Image string `json:"image,omitempty"`
	// ExitCode is set if the problem is a container that exited.
	ExitCode *int `json:"exitCode,omitempty"`
	// Times is how often the problem occurred, or 0 if that is not counted.
	Times int `json:"times,omitempty"`
	// Similar is the number of other objects that have the same problem.
	Similar int `json:"similar,omitempty"`
	// Line is the log line that best explains the problem.
	Line string `json:"line,omitempty"`
	Place
	// LineNumber is the line of File that shows the problem, or 0 if it is unknown.
	LineNumber int `json:"lineNumber,omitempty"`

	// tier is 0 if it follows from Object.
	tier tier
	// message is the error that the cause reports, or a part of the errors that it causes.
	message string
}

// Place is where an export shows something.
type Place struct {
	// File is the exported file that has the details.
	File string `json:"file,omitempty"`
	// Find is text in File that starts on the relevant line.
	Find string `json:"-"`
}

// Said formats the cause as one line. It prepends the node name unless the text already includes
// it.
func (c Cause) Said() string {
	text := c.Text
	if c.Node != "" && !slices.Contains(strings.Fields(text), c.Node) {
		text = c.Node + ": " + text
	}
	switch {
	case c.Times > 1 && c.Similar > 0:
		text += fmt.Sprintf(" (%d times for this object, and also for %d more)", c.Times, c.Similar)
	case c.Times > 1:
		text += fmt.Sprintf(" (%d times)", c.Times)
	case c.Similar > 0:
		text += fmt.Sprintf(" (and %d similar)", c.Similar)
	}
	return text
}

// Causes returns the problems that may explain a failure, most likely first. They include those that
// the caller has found in the nodes.
func Causes(f Facts, found []Cause) []Cause {
	v := newView(f)
	states := append(v.podCauses(), found...)
	all := slices.Concat(v.nodeCauses(), v.withCrashes(states), v.stuckDeletions(), v.denials(), v.logErrors(), v.warnings())
	all = slices.Concat(all, danglingReferences(v), emptyServices(v), blockedConnections(v), apiWarnings(v))
	all = append(all, failingObjects(v, all)...)
	for i := range all {
		if all[i].tier == 0 {
			all[i].tier = v.tierOf(all[i])
		}
	}
	slices.SortStableFunc(all, func(a, b Cause) int {
		return cmp.Or(
			cmp.Compare(a.tier, b.tier), slices.Index(Kinds, a.Kind)-slices.Index(Kinds, b.Kind), b.Times-a.Times,
			strings.Compare(a.Node, b.Node), strings.Compare(a.Object, b.Object), strings.Compare(a.Text, b.Text),
		)
	})
	return withoutEchoes(grouped(all))
}

// withoutEchoes keeps one cause for an error that a request, a log, an event and a status all repeat. That
// is the reference that explains the error, or else the first.
func withoutEchoes(all []Cause) []Cause {
	references := xslices.Filter(all, func(c Cause) bool { return c.Kind == KindReference && c.message != "" })
	kept := []Cause{}
	var shapes []string // of the kept messages
	for _, c := range all {
		explains := func(reference Cause) bool { return strings.Contains(c.message, reference.message) }
		if c.Kind != KindReference && slices.ContainsFunc(references, explains) {
			continue
		}
		own := shape(c.message, "")
		if slices.ContainsFunc(shapes, func(other string) bool { return quotes(own, other) || quotes(other, own) }) {
			continue
		}
		kept = append(kept, c)
		if c.Kind != KindReference {
			shapes = append(shapes, own)
		}
	}
	return kept
}

// quotes reports whether a message wraps another. Either may be clipped, and short ones are too common to tell.
func quotes(outer, inner string) bool {
	const shortest, longest = 30, 200
	return len(inner) >= shortest && strings.Contains(outer, inner[:min(len(inner), longest)])
}

func (v *view) tierOf(c Cause) tier {
	if slices.Contains(clusterKinds, c.Kind) {
		return clusterTier
	}
	namespace, rest, isNamespaced := strings.Cut(c.Object, "/")
	if !isNamespaced {
		return preparedTier // the nodes found it, and cannot say which pod it concerns
	}
	name, _, _ := strings.Cut(rest, "/")
	return v.tierOfName(namespace, name)
}

// grouped merges the causes that differ only in generated names into the first of them.
func grouped(all []Cause) []Cause {
	groups := []Cause{} // not nil, so that JSON shows []
	index, objects := map[string]int{}, map[string]bool{}
	for _, c := range all {
		key := c.groupKey()
		i, exists := index[key]
		isNewObject := !objects[key+c.Object]
		objects[key+c.Object] = true
		if !exists {
			index[key] = len(groups)
			groups = append(groups, c)
			continue
		}
		groups[i].Times += c.Times
		if isNewObject {
			groups[i].Similar++
		}
	}
	return groups
}

func (c Cause) groupKey() string {
	if c.Kind == KindOverload { // each node reports it
		return string(c.Kind)
	}
	if c.tier == clusterTier {
		return strings.Join([]string{string(c.Kind), c.Node, c.Object, c.Text}, "\n")
	}
	namespace, _, isNamespaced := strings.Cut(c.Object, "/")
	if !isNamespaced {
		namespace = ""
	}
	return strings.Join([]string{string(c.Kind), c.Runtime, c.Image, c.application(), shape(c.Text, namespace)}, "\n")
}

// application returns the name of a container's pod without its generated parts. Different applications crash
// for different reasons, although their messages have the same shape.
func (c Cause) application() string {
	parts := strings.Split(c.Object, "/")
	if len(parts) != 3 || c.Image != "" {
		return ""
	}
	first, rest, _ := strings.Cut(parts[1], "-")
	words := xslices.Filter(strings.Split(rest, "-"), func(word string) bool { return !generated.MatchString("-" + word) })
	return strings.Join(append([]string{first}, words...), "-")
}
