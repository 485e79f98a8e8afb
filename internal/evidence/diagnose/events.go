package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/evidence/inventory"
)

// firstTime returns when an event first occurred.
func firstTime(e *corev1.Event) time.Time {
	switch {
	case !e.FirstTimestamp.IsZero():
		return e.FirstTimestamp.Time
	case !e.EventTime.IsZero():
		return e.EventTime.Time
	}
	return inventory.EventTime(e)
}

// isFromNode reports whether the kubelet or the scheduler reported an event. What they warn about
// also shows in the state of the pod or the node, unless it has recovered.
func isFromNode(e *corev1.Event) bool {
	source := cmp.Or(e.Source.Component, e.ReportingController)
	return source == "kubelet" || source == "default-scheduler"
}

// isWarning reports whether an event is a warning from the test that no deletion has caused.
func (v *view) isWarning(e *corev1.Event) bool {
	if e.Type != corev1.EventTypeWarning || !v.counts(inventory.EventTime(e)) {
		return false
	}
	first := firstTime(e)
	wasDeleted := func(o Object) bool {
		return o.UID == e.InvolvedObject.UID && o.isBeingDeleted(first, time.Hour) && !o.isHeldUp(v.Now)
	}
	if slices.ContainsFunc(v.deleted[e.InvolvedObject.Name], wasDeleted) || v.isTeardown(e.Message, first) {
		return false
	}
	return !isRace(e.Message) || inventory.EventCount(e) >= persistent
}

func (v *view) warningsByPod() map[types.UID][]*corev1.Event {
	byPod := map[types.UID][]*corev1.Event{}
	for i := range v.Events {
		if e := &v.Events[i]; e.InvolvedObject.Kind == "Pod" && isFromNode(e) && v.isWarning(e) {
			byPod[e.InvolvedObject.UID] = append(byPod[e.InvolvedObject.UID], e)
		}
	}
	for _, events := range byPod {
		slices.SortStableFunc(events, func(a, b *corev1.Event) int { return inventory.EventTime(a).Compare(inventory.EventTime(b)) })
	}
	return byPod
}

// failedProbe returns a clause about the probe for which the kubelet restarts a pod's container, or "".
func (v *view) failedProbe(pod types.UID) string {
	for _, e := range slices.Backward(v.podWarnings[pod]) {
		if containsAny(e.Message, "Liveness probe", "Startup probe") {
			return " after a warning: " + quote(e.Message)
		}
	}
	return ""
}

// warnings returns the Warning events that no other cause includes.
func (v *view) warnings() []Cause {
	var causes []Cause
	for i := range v.Events {
		e := &v.Events[i]
		if !v.isWarning(e) || isFromNode(e) && !v.outlastsState(e) {
			continue
		}
		about := e.InvolvedObject
		c := Cause{
			Kind: KindWarning, Object: about.Namespace + "/" + about.Name, Times: inventory.EventCount(e),
			Place: Place{File: v.EventsFile, Find: inventory.EventHead(e)}, message: encode.OneLine(e.Message),
		}
		c.Text = fmt.Sprintf("%s %s: %s: %s", about.Kind, strings.TrimPrefix(c.Object, "/"), e.Reason, quote(e.Message))
		causes = append(causes, c)
	}
	return causes
}

// outlastsState reports whether a warning of the kubelet or the scheduler matters, although no state
// shows a problem: the pod was rejected or evicted, or it recovered only after a long time.
func (v *view) outlastsState(e *corev1.Event) bool {
	pod := v.pods[e.InvolvedObject.UID]
	if pod == nil || len(v.problemsOf(pod)) > 0 {
		return false
	}
	return pod.Status.Reason != "" || inventory.EventTime(e).Sub(firstTime(e)) >= veryLongWait
}
