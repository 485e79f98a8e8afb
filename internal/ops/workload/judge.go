package workload

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/readiness"
)

// This file decides from a State which workloads are back.

const (
	// DefaultWatch is how long a pod must keep working after a swap or an upgrade.
	DefaultWatch = 10 * time.Second
	// restartWatch applies after other commands, to a container that is Ready merely because it runs.
	restartWatch = 5 * time.Second
	// A container whose last run was shorter than shortRun may be in a crash loop.
	shortRun = time.Minute
	// A container that has crashed must outlive that run, or longestRun, by at least margin.
	longestRun = 2 * time.Minute
	margin     = 3 * time.Second
)

// judge compares later states with the one before a change. Its times are on the nodes' clock.
type judge struct {
	isTrial  bool
	watch    time.Duration
	before   *State
	expected map[Ref]*expectation
	changed  sets.Set[string]
	// discarded holds the workloads whose pods the user has given up.
	discarded sets.Set[Ref]
	// isDown reports whether a node is stopped or paused. The statuses of its pods are stale then.
	isDown func(node string) bool
	// restarted holds the time at which each node had no containers. Older pod statuses are outdated.
	restarted map[string]time.Time
	// progress is the last time at which something happened that a failing pod may have waited for.
	progress time.Time
	// recovered holds the pods whose readiness has already counted as progress.
	recovered sets.Set[types.UID]
	// firstReady holds when each pod became Ready after its last start. Its probe may fail now and then afterwards.
	firstReady map[types.UID]time.Time
	// compared holds the last comparison of each pod's behavior with the expected one.
	compared map[types.UID]comparison
}

func newJudge(opt Options, isDown func(node string) bool) *judge {
	return &judge{
		isTrial: opt.Trial, watch: opt.Watch, before: &State{}, changed: sets.New[string](),
		discarded: sets.New[Ref](), isDown: isDown,
		expected: map[Ref]*expectation{}, restarted: map[string]time.Time{}, recovered: sets.New[types.UID](),
		firstReady: map[types.UID]time.Time{}, compared: map[types.UID]comparison{},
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
	isHabit := e.Crashes && last.length() >= shortRun
	return last, crashed && !isHabit && !last.began.Before(j.since(pod, e))
}

// isCurrent reports whether a pod's status is newer than the restart of its node.
func (j *judge) isCurrent(pod *corev1.Pod) bool {
	return !lastStart(pod).Before(j.restarted[pod.Spec.NodeName])
}

func (j *judge) isReady(pod *corev1.Pod) bool { return j.isCurrent(pod) && readiness.PodReady(pod) }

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
	isWatched := j.isTrial || !now.IsSystem(ref)
	for _, pod := range now.Pods(ref) {
		switch {
		case j.isDown(pod.Spec.NodeName):
		case !j.isReady(pod) || j.compared[pod.UID].fault != "":
			s.down = append(s.down, pod)
		case isWatched && j.isYoung(pod, j.expected[ref], now.at):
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

// isYoung reports whether a pod has yet to show that it keeps working.
func (j *judge) isYoung(pod *corev1.Pod, e *expectation, now time.Time) bool {
	worked := now.Sub(j.workingSince(pod))
	for _, c := range xslices.Filter(containersOf(pod), container.isRunning) {
		watch := j.watchOf(c, e)
		if watch > 0 && worked < watch {
			return true
		}
		last, crashed := j.crashOf(pod, c, e)
		if crashed && c.uptime(now) < min(last.length(), longestRun)+max(watch, margin) {
			return true
		}
	}
	return false
}

func (j *judge) watchOf(c container, e *expectation) time.Duration {
	switch {
	case j.isTrial:
		return j.watch
	case c.isUnprobed() && !c.State.Running.StartedAt.Time.Before(e.Since):
		return restartWatch
	}
	return 0
}

// workingSince returns when a pod first ran its current containers, was Ready and had its ports.
func (j *judge) workingSince(pod *corev1.Pod) time.Time {
	if j.firstReady[pod.UID].Before(lastStart(pod)) && readiness.PodReady(pod) {
		j.firstReady[pod.UID] = readySince(pod)
	}
	return later(lastStart(pod), later(j.firstReady[pod.UID], j.compared[pod.UID].recovered))
}
