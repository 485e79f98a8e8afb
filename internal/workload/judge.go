package workload

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/condition"
)

// This file decides from a State which workloads are back, and which will not come back. It has no side
// effects. docs/verdict.md states the same rules.

const (
	// A container without a readiness probe is Ready until it crashes, so it must also have run for some
	// time: trialUptime on new software, and restartUptime on the same.
	trialUptime   = 10 * time.Second
	restartUptime = 5 * time.Second
	// A container whose last run was shorter than shortRun may be in a crash loop.
	shortRun = time.Minute
	// A container that has crashed must outlive that run, or longestRun, by at least margin.
	longestRun = 2 * time.Minute
	margin     = 3 * time.Second
	// finalRestarts is the number of restarts after which a crash can be final.
	finalRestarts = 2
	// propagation is how long a ready pod may take to receive traffic.
	propagation = 2 * time.Second
	// After the last progress, a pod gets errorPatience if Kubernetes reports an error for it, and
	// silentPatience if it just is not ready.
	errorPatience  = 20 * time.Second
	silentPatience = time.Minute
)

// judge compares later states with the one before a change. Its times are on the nodes' clock.
type judge struct {
	isTrial  bool
	before   *State
	expected map[Ref]*expectation
	changed  sets.Set[string]
	// restarted holds the time at which each node had no containers. Older pod statuses are outdated.
	restarted map[string]time.Time
	// waitBegan is when the change ended, or zero.
	waitBegan time.Time
	// progress is the last time at which something happened that a failing pod may have waited for.
	progress time.Time
	// recovered holds the pods whose readiness has already counted as progress.
	recovered sets.Set[types.UID]
	// compared holds the last comparison of each pod's behavior with the expected one.
	compared map[types.UID]comparison
}

func newJudge(isTrial bool) *judge {
	return &judge{
		isTrial: isTrial, before: &State{}, changed: sets.New[string](), restarted: map[string]time.Time{},
		recovered: sets.New[types.UID](), compared: map[types.UID]comparison{},
	}
}

func (j *judge) advance(to time.Time) { j.progress = later(j.progress, to) }

// isTested reports whether the change has put a pod to the test.
func (j *judge) isTested(pod *corev1.Pod) bool {
	return j.changed.Has(pod.Spec.NodeName) || !j.isTrial && pod.Spec.NodeName != ""
}

// since returns the time from which a pod's starts and crashes count.
func (j *judge) since(pod *corev1.Pod, e *expectation) time.Time {
	node := pod.Spec.NodeName
	return later(e.Since, later(e.Restarted[node], j.restarted[node]))
}

// crashOf returns the last crash of a container, if that run began after the change did.
func (j *judge) crashOf(pod *corev1.Pod, c container, e *expectation) (crash, bool) {
	last, crashed := c.lastCrash()
	return last, crashed && !last.began.Before(j.since(pod, e))
}

// isCurrent reports whether a pod's status is newer than the restart of its node.
func (j *judge) isCurrent(pod *corev1.Pod) bool {
	return !lastStart(pod).Before(j.restarted[pod.Spec.NodeName])
}

func (j *judge) isReady(pod *corev1.Pod) bool { return j.isCurrent(pod) && condition.PodReady(pod) }

// standing sorts the pods of a workload that is not a Job or CronJob.
type standing struct {
	Ref
	wanted int
	// back holds the pods that work, young those that have yet to show that they keep doing so, and down the others.
	back, young, down []*corev1.Pod
}

func (s standing) isShort() bool { return len(s.back) < s.wanted }

// isDown reports whether the workload needs more than time.
func (s standing) isDown() bool { return len(s.back)+len(s.young) < s.wanted }

// look is the judgment of one State.
type look struct {
	*State
	standings []standing
	runs      []runs
}

// look judges a State. It also updates j.progress.
func (j *judge) look(now *State) look {
	l := look{State: now}
	refs := slices.SortedFunc(maps.Keys(j.expected), compareRefs)
	for _, ref := range refs {
		if !ref.isBatch() {
			l.standings = append(l.standings, j.standingOf(ref, now))
		}
	}
	for _, ref := range xslices.Filter(refs, Ref.isBatch) { // they depend on the progress of the others
		l.runs = append(l.runs, j.runsOf(ref, now))
	}
	return l
}

func (j *judge) standingOf(ref Ref, now *State) standing {
	s := standing{Ref: ref, wanted: j.wanted(ref, now)}
	isSystem := now.IsSystem(ref)
	for _, pod := range now.Pods(ref) {
		switch {
		case !j.isReady(pod) || j.compared[pod.UID].fault != "":
			s.down = append(s.down, pod)
		case !isSystem && j.isYoung(pod, j.expected[ref], now.at):
			s.young = append(s.young, pod)
		default:
			s.back = append(s.back, pod)
			if !j.recovered.Has(pod.UID) {
				j.recovered.Insert(pod.UID)
				j.advance(readySince(pod))
			}
		}
	}
	return s
}

// wanted returns how many working pods a workload needs. It may have been scaled down or deleted.
func (j *judge) wanted(ref Ref, now *State) int {
	before, pods := j.expected[ref], now.pods[ref]
	switch {
	case !now.namespaces.Has(ref.Namespace):
		return 0
	case ref.hasReplicas():
		return min(before.Ready, now.controllers[ref].replicas)
	case before.IsStatic: // it disappears with its node
		return len(pods)
	}
	succeeded := xslices.Filter(pods, func(pod *corev1.Pod) bool { return pod.Status.Phase == corev1.PodSucceeded })
	return max(0, before.Ready-len(succeeded))
}

func (j *judge) isYoung(pod *corev1.Pod, e *expectation, now time.Time) bool {
	return slices.ContainsFunc(containersOf(pod), func(c container) bool {
		return c.isRunning() && c.uptime(now) < j.uptimeNeeded(pod, c, e)
	})
}

// uptimeNeeded returns how long a running container must have run for its readiness to be trusted.
func (j *judge) uptimeNeeded(pod *corev1.Pod, c container, e *expectation) time.Duration {
	var needed time.Duration
	switch {
	case !c.isUnprobed() || c.State.Running.StartedAt.Time.Before(e.Since):
	case j.isTrial:
		needed = trialUptime
	case !j.trustsListening(pod) || !j.isListening(pod):
		needed = restartUptime
	}

	last, crashed := j.crashOf(pod, c, e)
	if !crashed {
		return needed
	}
	// During the change, a client crashes because its database moves.
	mayLoop := c.isUnprobed() && last.length() < shortRun
	if mayLoop || e.WasBroken || j.isInWait(last) && !e.Crashes {
		return min(last.length(), longestRun) + max(needed, margin)
	}
	return needed
}

func (j *judge) isInWait(last crash) bool {
	return !j.waitBegan.IsZero() && !last.ended.Before(j.waitBegan)
}

// isFinal reports whether waiting longer would change nothing. While one workload may come back, the others
// may be waiting for it.
func (j *judge) isFinal(l look) bool {
	for _, s := range xslices.Filter(l.standings, standing.isShort) {
		pods := slices.Concat(s.young, s.down)
		mayGetPods := len(pods) == 0 && s.Kind != kindPod
		if mayGetPods && l.at.Sub(j.progress) < silentPatience {
			return false
		}
		if slices.ContainsFunc(pods, func(pod *corev1.Pod) bool { return !j.hasFailed(pod, s.Ref, l.State) }) {
			return false
		}
	}
	return !slices.ContainsFunc(l.runs, func(r runs) bool { return r.isOpen })
}

func (j *judge) hasFailed(pod *corev1.Pod, ref Ref, now *State) bool {
	e := j.expected[ref]
	for _, c := range containersOf(pod) {
		last, crashed := j.crashOf(pod, c, e)
		switch {
		case crashed && (j.isLateCrash(last, e) || pod.Spec.RestartPolicy == corev1.RestartPolicyNever):
			return true
		case crashed && !c.isRunning():
			// A client crashes while its database is down, so only an attempt after the last progress counts.
			isOwnFault := last.began.After(j.progress.Add(propagation)) && !j.othersMayBeStarting(ref, now)
			return isOwnFault && c.RestartCount-restartsBefore(pod, c, e) >= finalRestarts
		}
	}

	if found := j.compared[pod.UID]; found.fault != "" && j.isReady(pod) {
		return now.at.Sub(later(j.progress, found.since)) > silentPatience+2*e.Startup+livenessDelay(pod)
	}
	waited := now.at.Sub(later(j.progress, pod.CreationTimestamp.Time))
	last := now.lastEvent(pod)
	switch {
	case j.isReady(pod), last.Reason == "Pulling":
		return false
	case last.Type == corev1.EventTypeWarning && last.Reason != "Unhealthy":
		return waited > errorPatience
	}
	return waited > silentPatience+2*e.Startup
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

// isLateCrash reports whether a long run has ended in the wait, well after the others had settled. Another
// attempt would take just as long.
func (j *judge) isLateCrash(last crash, e *expectation) bool {
	isLong := last.length() >= shortRun && !e.Crashes
	return isLong && (j.isInWait(last) || e.WasBroken) && last.ended.After(j.progress.Add(trialUptime))
}

// othersMayBeStarting reports whether another workload may be Ready without listening yet, unnoticed.
func (j *judge) othersMayBeStarting(ref Ref, now *State) bool {
	isStarting := func(c container) bool { return c.isUnprobed() && c.uptime(now.at) < silentPatience }
	for other, e := range j.expected {
		if other == ref || e.Behavior != nil || other.isBatch() || now.IsSystem(other) {
			continue
		}
		if slices.ContainsFunc(xslices.FlatMap(now.Pods(other), containersOf), isStarting) {
			return true
		}
	}
	return false
}

// restartsBefore returns how often a container had restarted before the change.
func restartsBefore(pod *corev1.Pod, c container, e *expectation) int32 {
	old, existed := xslices.Find(e.pods, func(old *corev1.Pod) bool { return old.UID == pod.UID })
	if !existed {
		return 0
	}
	was, _ := xslices.Find(containersOf(old), func(was container) bool { return was.Name == c.Name })
	return min(was.RestartCount, c.RestartCount)
}
