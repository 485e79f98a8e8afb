package workload

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/evidence/inventory"
)

// This file finds the step of its start in which a pod is stuck. It has no side effects.

// stepsAfter describes what a pod does after each event that ends a step.
var stepsAfter = map[string]string{
	"Scheduled":   "waits for its volumes and its sandbox",
	reasonPulling: "is pulling an image",
	"Pulled":      "is creating a container",
	"Created":     "is starting a container",
	"Started":     "waits for its probes",
}

// startStep is what a pod is doing.
type startStep struct {
	text string
	// events omits those of earlier steps, such as the scheduler's complaints during a drain.
	events []corev1.Event
}

func stepOf(pod *corev1.Pod, events []corev1.Event) startStep {
	if pod.Spec.NodeName == "" {
		return startStep{text: "waits for the scheduler", events: events}
	}

	last := corev1.Event{Reason: "Scheduled"}
	for _, e := range events {
		isStep := stepsAfter[e.Reason] != "" && e.InvolvedObject.UID == pod.UID
		if isStep && !inventory.EventTime(&e).Before(inventory.EventTime(&last)) {
			last = e
		}
	}

	began := inventory.EventTime(&last).Truncate(time.Second) // the kubelet's events have whole seconds
	current := xslices.Filter(events, func(e corev1.Event) bool {
		return e.Reason != "FailedScheduling" && !inventory.EventTime(&e).Before(began)
	})
	if name := runningHook(pod, events); name != "" {
		return startStep{text: "waits for the postStart hook of container " + name, events: current}
	}
	if last.Reason == "Scheduled" && pod.Status.Phase != corev1.PodPending { // its events have expired
		return startStep{text: "is not ready", events: current}
	}
	return startStep{text: stepsAfter[last.Reason], events: current}
}

// runningHook names a container that has started, but that the kubelet reports only once its hook has ended.
func runningHook(pod *corev1.Pod, events []corev1.Event) string {
	for _, c := range containersOf(pod) {
		hasStarted := slices.ContainsFunc(events, func(e corev1.Event) bool {
			return e.Reason == "Started" && strings.HasSuffix(e.InvolvedObject.FieldPath, "{"+c.Name+"}")
		})
		hasHook := c.spec.Lifecycle != nil && c.spec.Lifecycle.PostStart != nil
		if hasHook && hasStarted && c.State.Waiting != nil && !c.cannotStart() {
			return c.Name
		}
	}
	return ""
}
