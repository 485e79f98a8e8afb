package workload

import (
	"fmt"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// This file judges Jobs and CronJobs by their runs. It has no side effects.

func jobCondition(job *batchv1.Job, kind batchv1.JobConditionType) (batchv1.JobCondition, bool) {
	return xslices.Find(job.Status.Conditions, func(c batchv1.JobCondition) bool {
		return c.Type == kind && c.Status == corev1.ConditionTrue
	})
}

func jobHasFailed(job *batchv1.Job) bool {
	_, failed := jobCondition(job, batchv1.JobFailed)
	return failed
}

func jobHasEnded(job *batchv1.Job) bool {
	_, isComplete := jobCondition(job, batchv1.JobComplete)
	return isComplete || jobHasFailed(job)
}

// mayRun reports whether a Job or CronJob has runs to come, and no reason to fail them.
func (s *State) mayRun(ref Ref) bool {
	isDone := ref.Kind == kindJob && slices.ContainsFunc(s.jobs[ref], jobHasEnded)
	return !isDone && !s.isFailing(ref)
}

// isFailing reports whether the last run of a Job or CronJob has failed, or is stuck.
func (s *State) isFailing(ref Ref) bool {
	ended := xslices.Filter(s.jobs[ref], jobHasEnded)
	if len(ended) > 0 && jobHasFailed(ended[len(ended)-1]) {
		return true
	}
	if len(s.pods[ref]) == 0 {
		return false
	}

	newest := slices.MaxFunc(s.pods[ref], compareAge)
	isStuck := newest.Status.Phase == corev1.PodPending && s.at.Sub(newest.CreationTimestamp.Time) > startPatience
	return isStuck || slices.ContainsFunc(containersOf(newest), func(c container) bool {
		last, crashed := c.lastCrash()
		return crashed && !last.mayBeShutdown()
	})
}

func compareAge(a, b *corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) }

// runs is what the runs of a Job or CronJob have shown since a change.
type runs struct {
	Ref
	status Status
	reason string
	// pod is the one that has failed or is stuck, or nil.
	pod *corev1.Pod
	// warning describes a failure that may not be the workload's own.
	warning string
	// isOpen is true if the status may change soon.
	isOpen bool
}

// attempts sorts the pods of a Job or CronJob that were put to the test.
type attempts struct {
	// good has completed or keeps running, starting has yet to do so, and failed has the last crash. Each may be nil.
	good, starting, failed *corev1.Pod
	last                   crash
	failures               int
}

func (j *judge) attemptsOf(ref Ref, now *State) attempts {
	var a attempts
	e := j.expected[ref]
	for _, pod := range slices.SortedStableFunc(slices.Values(now.pods[ref]), compareAge) {
		if !j.isTested(pod) || conditionOf(pod, corev1.DisruptionTarget).Status == corev1.ConditionTrue {
			continue
		}
		if j.isGoodRun(pod, e, now.at) {
			a = attempts{good: pod}
			continue
		}
		if pod.Status.Phase == corev1.PodPending || pod.Status.Phase == corev1.PodRunning {
			a.starting = pod
		}
		for _, c := range containersOf(pod) {
			if last, crashed := j.crashOf(pod, c, e); crashed {
				a.good, a.failed, a.last = nil, pod, last
				a.failures += 1 + int(c.RestartCount)
			}
		}
	}
	return a
}

func (j *judge) isGoodRun(pod *corev1.Pod, e *expectation, now time.Time) bool {
	if pod.Status.Phase == corev1.PodSucceeded {
		return slices.ContainsFunc(containersOf(pod), func(c container) bool {
			return c.State.Terminated != nil && !c.State.Terminated.FinishedAt.Time.Before(j.since(pod, e))
		})
	}
	isRunning := slices.ContainsFunc(containersOf(pod), container.isRunning)
	hasCrashed := slices.ContainsFunc(containersOf(pod), func(c container) bool {
		_, crashed := j.crashOf(pod, c, e)
		return crashed && !c.isRunning()
	})
	return isRunning && !hasCrashed && j.isCurrent(pod) && !j.isYoung(pod, e, now)
}

func (j *judge) runsOf(ref Ref, now *State) runs {
	r := runs{Ref: ref, status: StatusNotTested, reason: "it has not run since the change"}
	if j.isTrial {
		r.reason = "it has not run on a changed node"
	}
	a := j.attemptsOf(ref, now)
	switch {
	case a.starting != nil && a.failed == nil && j.hasFailed(a.starting, ref, now):
		r.status, r.pod = StatusBroken, a.starting
	case a.good != nil && a.good.Status.Phase == corev1.PodSucceeded:
		r.status, r.reason = StatusWorking, "a run completed on "+a.good.Spec.NodeName
	case a.good != nil:
		r.status, r.reason = StatusWorking, "it is running on "+a.good.Spec.NodeName
	case a.failed != nil:
		j.judgeFailure(&r, a, now)
	case a.starting != nil:
		r.reason, r.isOpen = "its run has only just begun", true
	default:
		r.warning = j.unseenFailure(ref, now)
	}
	// Other commands wait only for what they have interrupted.
	r.isOpen = r.isOpen && (j.isTrial || j.expected[ref].Ready > 0)
	return r
}

// judgeFailure blames a run only if it began after the others had settled. A Job that retries gets two attempts.
func (j *judge) judgeFailure(r *runs, a attempts, now *State) {
	isOwnFault := a.last.began.After(j.progress.Add(propagation))
	jobs := now.jobs[r.Ref]
	retries := len(jobs) > 0 && !jobHasEnded(jobs[len(jobs)-1])

	r.pod = a.failed
	if isOwnFault && (!retries || a.failures >= finalRestarts) {
		r.status = StatusBroken
		return
	}
	r.reason = "its last run failed, but may have lacked another workload"
	r.warning = fmt.Sprintf("a run failed on %s: container %s exited with code %d",
		a.failed.Spec.NodeName, a.last.container, a.last.code)
	r.isOpen = retries && now.at.Sub(j.progress) < startPatience
}

// unseenFailure describes a Job that has failed since the change without leaving a pod, or returns "".
func (j *judge) unseenFailure(ref Ref, now *State) string {
	for _, job := range slices.Backward(now.jobs[ref]) {
		failure, failed := jobCondition(job, batchv1.JobFailed)
		if failed && !failure.LastTransitionTime.Time.Before(j.before.at.Truncate(time.Second)) {
			return fmt.Sprintf("Job %s failed during the change: %s", job.Name, failure.Message)
		}
	}
	return ""
}
