package inventory

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Clock is the timestamp layout. Times are in UTC, like the nodes' journals.
const Clock = "2006-01-02 15:04:05.000"

// ConditionTable formats each node's conditions, taints and allocatable resources.
func ConditionTable(nodes []corev1.Node) []byte {
	var b strings.Builder
	for _, n := range nodes {
		fmt.Fprintf(&b, "%s (%s, %s)\n", n.Name, n.Status.NodeInfo.KubeletVersion, n.Status.NodeInfo.ContainerRuntimeVersion)
		w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
		for _, c := range n.Status.Conditions {
			fmt.Fprintf(w, "  %s\t%s\tsince %s\t%s: %s\n", c.Type, c.Status, c.LastTransitionTime.UTC().Format(Clock), c.Reason, c.Message)
		}
		_ = w.Flush() // writing to a strings.Builder cannot fail
		for _, t := range n.Spec.Taints {
			fmt.Fprintf(&b, "  taint %s\n", t.ToString())
		}
		if n.Spec.Unschedulable {
			b.WriteString("  cordoned\n")
		}
		fmt.Fprintf(&b, "  allocatable: cpu %s, memory %s, pods %s\n\n", n.Status.Allocatable.Cpu(), n.Status.Allocatable.Memory(), n.Status.Allocatable.Pods())
	}
	return []byte(b.String())
}

// EventTable formats events one per line, in chronological order.
func EventTable(events []corev1.Event) []byte {
	slices.SortStableFunc(events, func(a, b corev1.Event) int {
		return cmp.Or(EventTime(&a).Compare(EventTime(&b)), strings.Compare(a.Name, b.Name))
	})
	var b strings.Builder
	for _, e := range events {
		times := ""
		if n := EventCount(&e); n > 1 {
			times = fmt.Sprintf(" (%d times)", n)
		}
		fmt.Fprintf(&b, "%s%s: %s\n", EventHead(&e), times, strings.Join(strings.Fields(e.Message), " "))
	}
	return []byte(b.String())
}

// EventHead returns the start of an event's line in EventTable.
func EventHead(e *corev1.Event) string {
	about := e.InvolvedObject
	return fmt.Sprintf("%s %-7s %s %s %s/%s", EventTime(e).UTC().Format(Clock), e.Type, e.Reason,
		cmp.Or(about.Namespace, "-"), strings.ToLower(about.Kind), about.Name)
}

// EventCount returns how often an event has occurred.
func EventCount(e *corev1.Event) int {
	if e.Series != nil {
		return int(max(1, e.Count, e.Series.Count))
	}
	return int(max(1, e.Count))
}

// EventTime returns the time at which an event last occurred.
func EventTime(e *corev1.Event) time.Time {
	switch {
	case e.Series != nil:
		return e.Series.LastObservedTime.Time
	case !e.LastTimestamp.IsZero():
		return e.LastTimestamp.Time
	case !e.EventTime.IsZero():
		return e.EventTime.Time
	}
	return e.CreationTimestamp.Time
}
