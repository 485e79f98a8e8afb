package workload

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/kube/readiness"
)

// This file decides what to expect of each workload. It has no side effects.

// expectation describes a workload that worked before a change. It is part of a stored format.
type expectation struct {
	// Since is when the change began, with the precision of a pod's status.
	Since time.Time `json:"since"`
	// Restarted is judge.restarted of the earlier commands. What ran on a node before then ran on other software.
	Restarted map[string]time.Time `json:"restarted,omitzero"`
	Ready     int                  `json:"ready"`
	// Startup is the longest time that one of its pods took to become ready.
	Startup time.Duration `json:"startup,omitzero"`
	// Creation and Init are like Startup, until a pod's first container and its first main container started.
	// They are zero if they are unknown.
	Creation time.Duration `json:"creation,omitzero"`
	Init     time.Duration `json:"init,omitzero"`
	IsStatic bool          `json:"static,omitzero"`
	// Crashes is true if it already crashed now and then.
	Crashes bool `json:"crashes,omitzero"`
	// Restarts holds the restart counts of its containers, by restartsKey.
	Restarts map[string]int32 `json:"restarts,omitempty"`
	// Behavior is nil if it was not measured.
	Behavior *behavior `json:"behavior,omitzero"`
	// Complaints holds hashes of the errors and warnings in its logs, by container. A container whose log
	// could not be read has no entry.
	Complaints map[string][]string `json:"complaints,omitzero"`
	// WasBroken is true if an earlier verdict called it broken.
	WasBroken bool `json:"broken,omitzero"`

	// pods holds the pods that worked, unless the expectation is from an earlier command.
	pods []*corev1.Pod
	// unmeasured and unreadLogs say why Behavior and an entry of Complaints are missing.
	unmeasured, unreadLogs error
}

// expectations returns one for each workload of which a pod worked, and for each Job and CronJob that may run.
func expectations(before *State, since time.Time, worked func(*corev1.Pod) bool) map[Ref]*expectation {
	all := map[Ref]*expectation{}
	for _, ref := range before.all() {
		e := &expectation{Since: since.Truncate(time.Second), pods: xslices.Filter(before.Pods(ref), worked)}
		e.learnFromPods()
		if ref.isBatch() && before.mayRun(ref) || !ref.isBatch() && e.Ready > 0 {
			all[ref] = e
		}
	}
	return all
}

func (e *expectation) learnFromPods() {
	e.Ready = len(e.pods)
	e.Restarts = map[string]int32{}
	for _, pod := range e.pods {
		e.Startup = max(e.Startup, startupOf(pod))
		creation, initialization := preparationOf(pod)
		e.Creation = max(e.Creation, creation)
		e.Init = max(e.Init, initialization)
		e.IsStatic = isStatic(pod)
		for _, c := range containersOf(pod) {
			e.Crashes = e.Crashes || crashesNowAndThen(c)
			if c.RestartCount > 0 {
				e.Restarts[restartsKey(pod, c)] = c.RestartCount
			}
		}
	}
}

func restartsKey(pod *corev1.Pod, c container) string { return string(pod.UID) + "/" + c.Name }

// longestPhase limits the durations of a baseline. A pod that lost its readiness or restarted a container has
// become Ready long after its start.
const longestPhase = 5 * time.Minute

func startupOf(pod *corev1.Pod) time.Duration {
	if !readiness.PodReady(pod) {
		return 0
	}
	return min(readySince(pod).Sub(lastStart(pod)), longestPhase)
}

// preparationOf returns how long a Ready pod has waited for its first container, and then for its init containers.
// It rounds up, because a status has whole seconds.
func preparationOf(pod *corev1.Pod) (creation, initialization time.Duration) {
	all := containersOf(pod)
	if !readiness.PodReady(pod) || len(all) == 0 || all[0].started().Unix() <= 0 {
		return 0, 0
	}
	first := all[0].started()
	creation = max(first.Sub(pod.CreationTimestamp.Time), 0) + time.Second
	initialization = max(lastStart(pod).Sub(first), 0) + time.Second
	return min(creation, longestPhase), min(initialization, longestPhase)
}

func crashesNowAndThen(c container) bool {
	last, crashed := c.lastCrash()
	return crashed && c.RestartCount >= finalRestarts && !last.mayBeShutdown()
}

// mayBeShutdown reports whether a container may have ended because its node stopped.
func (c crash) mayBeShutdown() bool {
	const killed, terminated, lost = 137, 143, 255
	return c.reason != diagnose.ReasonOOM && slices.Contains([]int32{killed, terminated, lost}, c.code)
}

// works reports whether a pod is Ready, and not just between two crashes.
func (s *State) works(pod *corev1.Pod, isTrial bool) bool {
	return readiness.PodReady(pod) && !slices.ContainsFunc(containersOf(pod), func(c container) bool {
		return c.isRunning() && c.uptime(s.at) < c.uptimeBefore(isTrial)
	})
}

// uptimeBefore returns how long a container must have run before a change to count. One that crashed soon
// after its last start must have outlived that run. Only a trial, which blames the new software, is strict.
func (c container) uptimeBefore(isTrial bool) time.Duration {
	last, crashed := c.lastCrash()
	switch {
	case crashed && last.length() < DefaultWatch:
		return last.length() + margin
	case isTrial && crashed && last.length() < shortRun && !last.mayBeShutdown():
		return last.length() + margin
	case isTrial && c.isUnprobed():
		return margin
	}
	return 0
}

// isProving reports whether a Ready pod has yet to show that it keeps running. One that has crashed since a
// command began has shown the opposite.
func (s *State) isProving(pod *corev1.Pod, began time.Time) bool {
	for _, c := range containersOf(pod) {
		if last, crashed := c.lastCrash(); crashed && last.ended.After(began) {
			return false
		}
	}
	return readiness.PodReady(pod) && !s.works(pod, true)
}

// proving returns a workload that has such a pod.
func (s *State) proving(began time.Time) (ref Ref, found bool) {
	for _, ref := range s.all() {
		if !ref.isBatch() && slices.ContainsFunc(s.pods[ref], func(pod *corev1.Pod) bool { return s.isProving(pod, began) }) {
			return ref, true
		}
	}
	return Ref{}, false
}

// workedUntil reports whether a pod worked until its node went down, from its status after the node came back.
// Meanwhile, the node controller changes only the condition Ready, and nothing changes ContainersReady.
func workedUntil(pod *corev1.Pod, back time.Time) bool {
	if !pod.CreationTimestamp.Time.Before(back) {
		return false
	}
	for _, gate := range pod.Spec.ReadinessGates {
		if conditionOf(pod, gate.ConditionType).Status != corev1.ConditionTrue {
			return false
		}
	}
	if slices.ContainsFunc(containersOf(pod), func(c container) bool { return c.wasLoopingAt(back) }) {
		return false
	}
	// A pod without the condition is new on the node, and replaces one that was deleted meanwhile.
	containers := conditionOf(pod, corev1.ContainersReady)
	return containers.Status != corev1.ConditionFalse || !containers.LastTransitionTime.Time.Before(back)
}

// wasLoopingAt reports whether a container's last run before a boot was one of several short ones.
func (c container) wasLoopingAt(boot time.Time) bool {
	last, crashed := c.lastCrash()
	ranAgain := c.isRunning() && c.State.Running.StartedAt.Time.Before(boot)
	isShort := last.length() < DefaultWatch && !last.mayBeShutdown()
	return crashed && last.ended.Before(boot) && !ranAgain && isShort && c.RestartCount > finalRestarts
}
