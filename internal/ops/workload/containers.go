package workload

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/history"
)

// This file reads the statuses of a pod's containers.

// container is a container of a pod, with its status.
type container struct {
	corev1.ContainerStatus
	spec corev1.Container
	// mustRun is false if the container may finish.
	mustRun bool
}

// containersOf returns the containers that have a status, except those of "kubectl debug".
func containersOf(pod *corev1.Pod) []container {
	var all []container
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		hasName := func(c corev1.Container) bool { return c.Name == status.Name }
		spec, isInit := xslices.Find(pod.Spec.InitContainers, hasName)
		if !isInit {
			spec, _ = xslices.Find(pod.Spec.Containers, hasName)
		}
		all = append(all, container{status, spec, !isInit && pod.Spec.RestartPolicy == corev1.RestartPolicyAlways})
	}
	return all
}

func (c container) isRunning() bool { return c.State.Running != nil }

// isUnprobed reports whether a container is Ready merely because it runs.
func (c container) isUnprobed() bool { return c.isRunning() && c.spec.ReadinessProbe == nil }

func (c container) failsProbe() bool {
	hasProbe := c.spec.ReadinessProbe != nil || c.spec.StartupProbe != nil
	return c.isRunning() && hasProbe && !c.Ready
}

// cannotStart reports whether a container waits because of an error, such as ImagePullBackOff.
func (c container) cannotStart() bool {
	harmless := []string{"", "ContainerCreating", "PodInitializing", "CrashLoopBackOff", history.ReasonUnknown}
	return c.State.Waiting != nil && !slices.Contains(harmless, c.State.Waiting.Reason)
}

// crash is the unexpected end of one run of a container.
type crash struct {
	container    string
	code         int32
	reason       string
	began, ended time.Time
}

func (c crash) length() time.Duration { return c.ended.Sub(c.began) }

// lastCrash returns a container's last exit, if that was a crash. A container that must keep running may
// exit with status 0 after some work.
func (c container) lastCrash() (crash, bool) {
	exit := cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated)
	if exit == nil || exit.Reason == history.ReasonUnknown {
		return crash{}, false
	}

	last := crash{c.Name, exit.ExitCode, exit.Reason, exit.StartedAt.Time, exit.FinishedAt.Time}
	if last.began.Unix() <= 0 { // the process could not be started
		last.began = last.ended
	}
	return last, last.code != 0 || c.mustRun && last.length() < DefaultWatch
}

// started returns when a container's current or finished run began, or zero.
func (c container) started() time.Time {
	switch {
	case c.State.Running != nil:
		return c.State.Running.StartedAt.Time
	case c.State.Terminated != nil:
		return c.State.Terminated.StartedAt.Time
	}
	return time.Time{}
}

// uptime returns for how long a running container has run.
func (c container) uptime(now time.Time) time.Duration {
	return now.Sub(c.State.Running.StartedAt.Time)
}

// lastStart returns when the newest of a pod's running containers started.
func lastStart(pod *corev1.Pod) time.Time {
	last := pod.CreationTimestamp.Time
	for _, c := range xslices.Filter(containersOf(pod), container.isRunning) {
		last = later(last, c.State.Running.StartedAt.Time)
	}
	return last
}

func conditionOf(pod *corev1.Pod, kind corev1.PodConditionType) corev1.PodCondition {
	found, _ := xslices.Find(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == kind })
	return found
}

func isUnschedulable(pod *corev1.Pod) bool {
	return conditionOf(pod, corev1.PodScheduled).Reason == corev1.PodReasonUnschedulable
}

func readySince(pod *corev1.Pod) time.Time {
	return conditionOf(pod, corev1.PodReady).LastTransitionTime.Time
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
