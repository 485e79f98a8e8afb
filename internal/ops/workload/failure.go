package workload

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/evidence/inventory"
)

// This file decides when to give up on a pod before the timeout. It has no side effects.

const (
	// finalRestarts is the number of restarts after which a crash can be final.
	finalRestarts = 2
	// propagation is how long a ready pod may take to receive traffic.
	propagation = 2 * time.Second
	// errorPatience is the least time for which an error must last.
	errorPatience = 20 * time.Second
	// startPatience is the least time that a pod gets for each phase of its start.
	startPatience = time.Minute

	reasonPulling = "Pulling"
)

// isFinal reports whether waiting longer would change nothing. While one workload may come back, the others
// may be waiting for it.
func (j *judge) isFinal(l look) bool {
	for _, s := range xslices.Filter(l.standings, standing.isShort) {
		if !j.isLost(s, l.State) {
			return false
		}
	}
	return !slices.ContainsFunc(l.runs, func(r runs) bool { return r.isOpen })
}

// isLost reports whether there is evidence that a workload will not get its missing pods back.
func (j *judge) isLost(s standing, now *State) bool {
	if len(s.young)+len(s.down) > 0 {
		mayRecover := func(pod *corev1.Pod) bool { return !j.hasFailed(pod, s.Ref, now) }
		return len(s.young) == 0 && !slices.ContainsFunc(s.down, mayRecover)
	}
	e := j.expected[s.Ref]
	if s.Kind == kindPod && !e.IsStatic {
		return true
	}

	isRejected := func(pod *corev1.Pod) bool {
		return pod.Status.Phase == corev1.PodFailed && lastStart(pod).After(e.Since)
	}
	last := now.lastEvent(func(about corev1.ObjectReference) bool { return now.workloadOf(about) == s.Ref })
	hasError := last.Type == corev1.EventTypeWarning || slices.ContainsFunc(now.pods[s.Ref], isRejected)
	return hasError && j.hasLasted(e.Since, now.at)
}

func (j *judge) hasFailed(pod *corev1.Pod, ref Ref, now *State) bool {
	if since, isSilent := now.silent[pod.Spec.NodeName]; isSilent {
		return j.hasLasted(since, now.at)
	}

	e := j.expected[ref]
	for _, c := range containersOf(pod) {
		last, crashed := j.crashOf(pod, c, e)
		if crashed && !c.isRunning() {
			return j.isOwnFault(last, e) && e.keepsCrashing(pod, c)
		}
	}

	if j.compared[pod.UID].isFinal {
		return true
	}
	began := later(pod.CreationTimestamp.Time, j.since(pod, e))
	last := now.lastEvent(func(about corev1.ObjectReference) bool { return about.UID == pod.UID })
	if deadline, exists := j.deadlineOf(pod, e); exists && last.Reason != reasonPulling && now.at.After(deadline) {
		return true
	}
	return !j.failsChecks(pod) && j.isBlocked(pod, last, began) && j.hasLasted(began, now.at)
}

// deadlineOf returns when a pod must have left its current phase. The phase has none if its baseline is unknown.
func (j *judge) deadlineOf(pod *corev1.Pod, e *expectation) (deadline time.Time, exists bool) {
	since := later(j.progress, lastStart(pod)).Add(startPatience)
	isRunning := slices.ContainsFunc(containersOf(pod), container.isRunning)
	switch {
	case j.failsChecks(pod):
		return since.Add(2*e.Startup + livenessDelay(pod)), true
	case pod.Status.Phase != corev1.PodPending:
		return time.Time{}, false
	case isRunning && j.isCurrent(pod):
		return since.Add(2 * e.Init), e.Init > 0
	}
	return since.Add(2*e.Creation + longestRun), e.Creation > 0 // the kubelet backs off for up to longestRun
}

// isOwnFault reports whether a run began after the last progress, because a client crashes while its database
// is down. If ports were not measured, that database may still have been starting unnoticed.
func (j *judge) isOwnFault(last crash, e *expectation) bool {
	if e.Behavior == nil {
		return last.began.After(j.progress.Add(startPatience))
	}
	return last.began.After(j.progress.Add(propagation))
}

func (e *expectation) keepsCrashing(pod *corev1.Pod, c container) bool {
	restarts := c.RestartCount
	if before := e.Restarts[restartsKey(pod, c)]; before <= restarts { // a new runtime may count from zero
		restarts -= before
	}
	if e.Crashes {
		return restarts >= 2*finalRestarts
	}
	return restarts >= finalRestarts || pod.Spec.RestartPolicy == corev1.RestartPolicyNever
}

// failsChecks reports whether all containers of a pod have started, and one lacks its port or fails its probe.
func (j *judge) failsChecks(pod *corev1.Pod) bool {
	all := containersOf(pod)
	if !j.isCurrent(pod) || slices.ContainsFunc(all, func(c container) bool { return c.State.Waiting != nil }) {
		return false
	}
	return j.compared[pod.UID].fault != "" || slices.ContainsFunc(all, container.failsProbe)
}

// isBlocked reports whether an error keeps a pod from starting. One early warning is not evidence.
func (j *judge) isBlocked(pod *corev1.Pod, last corev1.Event, began time.Time) bool {
	switch {
	case last.Reason == reasonPulling:
		return false
	case isUnschedulable(pod), slices.ContainsFunc(containersOf(pod), container.cannotStart):
		return true
	case j.isCurrent(pod) && slices.ContainsFunc(containersOf(pod), container.isRunning):
		return false
	}
	return last.Type == corev1.EventTypeWarning && inventory.EventTime(&last).After(began.Add(errorPatience/2))
}

// hasLasted reports whether an error has outlived the last progress. Kubernetes doubles the time between its
// attempts, so an older error gets longer.
func (j *judge) hasLasted(began, now time.Time) bool {
	patience := min(max(errorPatience, j.progress.Sub(began)), longestRun)
	return now.Sub(later(j.progress, began)) > patience
}

// livenessDelay returns the time that a pod's spec asks for until it must pass its liveness probes.
func livenessDelay(pod *corev1.Pod) time.Duration {
	var seconds int32
	for _, c := range pod.Spec.Containers {
		if c.LivenessProbe != nil {
			seconds = max(seconds, c.LivenessProbe.InitialDelaySeconds)
		}
	}
	return time.Duration(seconds) * time.Second
}
