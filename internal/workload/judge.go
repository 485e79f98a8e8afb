package workload

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/condition"
	"github.com/kluster-project/kluster/internal/logs/history"
)

// This file decides from a State which workloads are back, and which will not come back. It has no side
// effects. docs/runtimes.md states the same rules.

const (
	// A container without a readiness probe is Ready until it crashes, so it must also have run for
	// some time: before a change to count at all, and after it to count as back.
	minUptimeBefore = 3 * time.Second
	minUptimeAfter  = 10 * time.Second
	// A container whose last run was shorter than shortRun may be in a crash loop.
	shortRun = time.Minute
	// propagation is how long a ready pod may take to receive traffic.
	propagation = 2 * time.Second
	// After the last progress, a pod gets errorPatience if Kubernetes reports an error for it, and
	// silentPatience if it just is not ready.
	errorPatience  = 20 * time.Second
	silentPatience = time.Minute
)

// expectation describes a workload that was ready.
type expectation struct {
	ready int
	// startup is the longest time that one of its pods took to become ready.
	startup  time.Duration
	isStatic bool
}

// judge compares later states with the one before a change. Its times are on the nodes' clock.
type judge struct {
	expected map[Ref]expectation
	// restarted holds the time at which each node had no containers. Older pod statuses are outdated.
	restarted map[string]time.Time
	// progress is the last time at which something happened that a failing pod may have waited for.
	progress time.Time
	// recovered holds the pods whose readiness has already counted as progress.
	recovered sets.Set[types.UID]
}

func newJudge(before *State) *judge {
	j := &judge{expected: map[Ref]expectation{}, restarted: map[string]time.Time{}, recovered: sets.New[types.UID]()}
	for _, ref := range before.Workloads() {
		// A Job ends by itself, and the commands wait for the control plane themselves.
		if ref.Kind == "Job" || before.isControlPlane(ref) {
			continue
		}
		var e expectation
		for _, pod := range before.Pods(ref) {
			if condition.PodReady(pod) && before.isSteady(pod, minUptimeBefore) {
				e.ready++
				e.startup = max(e.startup, readySince(pod).Sub(lastStart(pod)))
				e.isStatic = isStatic(pod)
			}
		}
		if e.ready > 0 {
			j.expected[ref] = e
		}
	}
	return j
}

// isSteady reports whether a pod's containers have run long enough for its readiness to be trusted. One
// that crashed soon after its last start must have outlived that run too.
func (s *State) isSteady(pod *corev1.Pod, minUptime time.Duration) bool {
	if s.IsSystem(s.refOf(pod)) {
		return true
	}
	for _, c := range history.Statuses(pod) {
		needed := minUptime
		if last := lastExit(c); last != nil && last.FinishedAt.Sub(last.StartedAt.Time) < shortRun {
			needed += last.FinishedAt.Sub(last.StartedAt.Time)
		}
		if c.State.Running != nil && s.at.Sub(c.State.Running.StartedAt.Time) < needed {
			return false
		}
	}
	return true
}

// lastExit returns a container's last exit, or nil if the kubelet saw none.
func lastExit(c corev1.ContainerStatus) *corev1.ContainerStateTerminated {
	last := cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated)
	if last == nil || last.Reason == history.ReasonUnknown {
		return nil
	}
	return last
}

// lastStart returns when the newest of a pod's running containers started.
func lastStart(pod *corev1.Pod) time.Time {
	last := pod.CreationTimestamp.Time
	for _, c := range pod.Status.ContainerStatuses {
		if c.State.Running != nil && c.State.Running.StartedAt.After(last) {
			last = c.State.Running.StartedAt.Time
		}
	}
	return last
}

func readySince(pod *corev1.Pod) time.Time {
	ready, _ := xslices.Find(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady })
	return ready.LastTransitionTime.Time
}

// shortfall is a workload with fewer ready pods than it had.
type shortfall struct {
	Ref
	ready, wanted int
	unready       []*corev1.Pod
}

// shortfalls returns the workloads that are not back, sorted. It also updates j.progress.
func (j *judge) shortfalls(now *State) []shortfall {
	var all []shortfall
	for _, ref := range slices.SortedFunc(maps.Keys(j.expected), compareRefs) {
		short := shortfall{Ref: ref, wanted: j.wanted(ref, now)}
		for _, pod := range now.Pods(ref) {
			isCurrent := !lastStart(pod).Before(j.restarted[pod.Spec.NodeName])
			if !isCurrent || !condition.PodReady(pod) || !now.isSteady(pod, minUptimeAfter) {
				short.unready = append(short.unready, pod)
				continue
			}
			short.ready++
			if !j.recovered.Has(pod.UID) {
				j.recovered.Insert(pod.UID)
				j.advance(readySince(pod))
			}
		}
		if short.ready < short.wanted {
			all = append(all, short)
		}
	}
	return all
}

func (j *judge) advance(to time.Time) {
	if to.After(j.progress) {
		j.progress = to
	}
}

// wanted returns how many ready pods a workload needs. It may have been scaled down or deleted.
func (j *judge) wanted(ref Ref, now *State) int {
	before, pods := j.expected[ref], now.pods[ref]
	switch {
	case !now.namespaces.Has(ref.Namespace):
		return 0
	case slices.Contains(builtIn, ref.Kind):
		return min(before.ready, now.controllers[ref].replicas)
	case before.isStatic: // it disappears with its node
		return len(pods)
	}
	succeeded := xslices.Filter(pods, func(pod *corev1.Pod) bool { return pod.Status.Phase == corev1.PodSucceeded })
	return before.ready - len(succeeded)
}

// isFinal reports whether none of the workloads will come back. While one may, the others may be
// waiting for it.
func (j *judge) isFinal(all []shortfall, now *State) bool {
	for _, short := range all {
		mayGetPods := len(short.unready) == 0 && short.Kind != kindPod
		if mayGetPods && now.at.Sub(j.progress) < silentPatience {
			return false
		}
		for _, pod := range short.unready {
			if !j.hasFailed(pod, j.expected[short.Ref], now) {
				return false
			}
		}
	}
	return true
}

func (j *judge) hasFailed(pod *corev1.Pod, before expectation, now *State) bool {
	waited := min(now.at.Sub(j.progress), now.at.Sub(pod.CreationTimestamp.Time))
	for _, c := range history.Statuses(pod) {
		// A client crashes while its database is down, so only an attempt after the last progress counts.
		if last := lastExit(c); last != nil && c.State.Running == nil && !c.Ready {
			attempt := last.StartedAt.Time
			if attempt.Unix() <= 0 { // the process could not be started
				attempt = last.FinishedAt.Time
			}
			return c.RestartCount >= 2 && attempt.After(j.progress.Add(propagation))
		}
	}
	last := now.lastEvent(pod)
	switch {
	case condition.PodReady(pod), last.Reason == "Pulling":
		return false
	case last.Type == corev1.EventTypeWarning && last.Reason != "Unhealthy":
		return waited > errorPatience
	}
	return waited > silentPatience+2*before.startup
}

func (s *State) lastEvent(pod *corev1.Pod) corev1.Event {
	for _, e := range slices.Backward(s.events) {
		if e.InvolvedObject.UID == pod.UID {
			return e
		}
	}
	return corev1.Event{}
}
