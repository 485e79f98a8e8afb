package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/history"
)

// waits maps a container's Waiting reason to a problem category. Transient reasons are omitted.
var waits = map[string]Kind{
	"ErrImagePull": KindImagePull, "ImagePullBackOff": KindImagePull, "InvalidImageName": KindImagePull,
	"ErrImageNeverPull": KindImagePull, "ImageInspectError": KindImagePull, "RegistryUnavailable": KindImagePull,
	"SignatureValidationFailed":  KindImagePull,
	"CreateContainerConfigError": KindStart, "CreateContainerError": KindStart, "RunContainerError": KindStart,
	"CrashLoopBackOff": KindCrashLoop,
}

// crashLoopRestarts is the restart count at which an unready container is considered to be crash
// looping.
const crashLoopRestarts = 2

// justStarted is how long a container must run before its readiness is trusted. A crash-looping
// container is briefly ready after each restart.
const justStarted = time.Minute

// A wait is long after longWait if something warns about it, and otherwise after veryLongWait.
const (
	longWait     = 5 * time.Second
	veryLongWait = time.Minute
)

// ReasonOOM is the reason of an exit for lack of memory.
const ReasonOOM = "OOMKilled"

// podCauses returns the problems that the pods have, or had when they were deleted.
func (v *view) podCauses() []Cause {
	var causes []Cause
	for i := range v.Pods {
		pod := &v.Pods[i]
		if v.endOf(pod).Before(v.from) {
			continue
		}
		gone, isGone := xslices.Find(v.deleted[pod.Name], func(o Object) bool { return o.UID == pod.UID && !o.Gone.IsZero() })
		for _, c := range v.problemsOf(pod) {
			c.Node, c.Place = pod.Spec.NodeName, placeOf(cmp.Or(gone.File, v.PodsFile), pod.Namespace, pod.Name)
			c.Runtime = v.runtimeOf(pod)
			if isGone {
				c.Text = "before its deletion, " + c.Text
			}
			causes = append(causes, c)
		}
	}
	return causes
}

// endOf returns the last time at which a pod was meant to run.
func (v *view) endOf(pod *corev1.Pod) time.Time {
	if pod.DeletionTimestamp != nil {
		return history.DeletionRequested(pod)
	}
	return v.Now
}

func (v *view) problemsOf(pod *corev1.Pod) []Cause {
	var causes []Cause
	for _, status := range history.Statuses(pod) {
		if c, ok := v.statusCause(pod, &status); ok {
			causes = append(causes, c)
		}
	}
	if len(causes) > 0 {
		return causes
	}
	if c, ok := v.waitCause(pod); ok {
		return []Cause{c}
	}
	return nil
}

// statusCause returns the problem reported in a container status, if any.
func (v *view) statusCause(pod *corev1.Pod, s *corev1.ContainerStatus) (Cause, bool) {
	c := Cause{Object: ContainerKey(pod.Namespace, pod.Name, s.Name)}
	ended := s.State.Terminated
	if ended == nil {
		ended = s.LastTerminationState.Terminated
	}
	kind := Kind("")
	if s.State.Waiting != nil {
		kind = waits[s.State.Waiting.Reason]
	}
	stable := s.Ready && (s.State.Running == nil || v.endOf(pod).Sub(s.State.Running.StartedAt.Time) > justStarted)
	crashed := ended != nil && v.isCrash(pod, ended)
	loops := kind == KindCrashLoop || !stable && s.RestartCount >= crashLoopRestarts && crashed
	switch {
	case (loops || crashed) && ended != nil && ended.Reason == ReasonOOM:
		c = OutOfMemory(c, int(s.RestartCount), int(ended.ExitCode))
	case loops && ended != nil:
		c = CrashLoop(c, int(s.RestartCount), int(ended.ExitCode))
		c.Text += v.failedProbe(pod.UID)
	case kind == KindCrashLoop:
		c.Kind, c.Text = kind, fmt.Sprintf("container %s is in CrashLoopBackOff (restart count %d)", c.Object, s.RestartCount)
	case kind == KindImagePull:
		c.Image = s.Image
		c.Kind, c.Text = kind, fmt.Sprintf("cannot pull image %s for container %s: %s", s.Image, c.Object, waiting(s))
	case kind != "":
		c.Kind, c.Text = kind, fmt.Sprintf("container %s cannot start: %s", c.Object, waiting(s))
	default:
		return c, false
	}
	return c, true
}

// isCrash reports whether a container failed during the test, for a reason of its own.
func (v *view) isCrash(pod *corev1.Pod, ended *corev1.ContainerStateTerminated) bool {
	finished := ended.FinishedAt.Time
	if ended.ExitCode == 0 || ended.Reason == history.ReasonUnknown || finished.Before(v.from) || !finished.Before(v.endOf(pod)) {
		return false
	}
	recorded, _ := xslices.Find(v.exits, func(e exit) bool { return e.ID == ended.ContainerID })
	return recorded.excuse == ""
}

func waiting(s *corev1.ContainerStatus) string {
	w := s.State.Waiting
	if w.Message == "" {
		return w.Reason
	}
	return w.Reason + ": " + quote(w.Message)
}

// OutOfMemory makes c say that the container c.Object was killed for lack of memory.
func OutOfMemory(c Cause, restarts, code int) Cause {
	c.Kind, c.ExitCode = KindOOM, &code
	c.Text = fmt.Sprintf("container %s was OOMKilled (exit code %d, restart count %d)", c.Object, code, restarts)
	return c
}

// CrashLoop makes c say that the container c.Object keeps crashing.
func CrashLoop(c Cause, restarts, code int) Cause {
	c.Kind, c.ExitCode = KindCrashLoop, &code
	c.Text = fmt.Sprintf("container %s is in CrashLoopBackOff (exit code %d, restart count %d)", c.Object, code, restarts)
	return c
}

// waitCause reports a pod that has not been Ready for long, with its last warning.
func (v *view) waitCause(pod *corev1.Pod) (Cause, bool) {
	c := Cause{Kind: KindWaiting, Object: pod.Namespace + "/" + pod.Name}
	waited := v.waitOf(pod)
	scheduled := conditionOf(pod, corev1.PodScheduled)
	warnings := v.podWarnings[pod.UID]
	switch {
	case scheduled.Reason == corev1.PodReasonUnschedulable && (pod.DeletionTimestamp == nil || waited >= longWait):
		c.Kind, c.Text = KindUnschedulable, fmt.Sprintf("pod %s is Unschedulable: %s", c.Object, encode.OneLine(scheduled.Message))
	case scheduled.Reason == corev1.PodReasonSchedulingGated:
		return c, false
	case waited >= veryLongWait && RunningInitContainer(pod) != "":
		name := RunningInitContainer(pod)
		c.Text = fmt.Sprintf("pod %s was not Ready for %ds: init container %s has not finished", c.Object, waited/time.Second, name)
		if l := v.lastLog(func(l *Log) bool { return l.PodUID == pod.UID && l.Container == name }); l != nil {
			c.Line = l.LastWords()
		}
	case waited >= longWait && len(warnings) > 0:
		last := warnings[len(warnings)-1]
		c.Text = fmt.Sprintf("pod %s was not Ready for %ds: %s: %s", c.Object, waited/time.Second, last.Reason, quote(last.Message))
	case waited >= veryLongWait:
		c.Text = fmt.Sprintf("pod %s was not Ready for %ds: it is %s", c.Object, waited/time.Second, pod.Status.Phase)
	default:
		return c, false
	}
	return c, true
}

// RunningInitContainer returns the name of the init container that a pod is waiting for, or "". A sidecar
// does not count.
func RunningInitContainer(pod *corev1.Pod) string {
	for _, s := range pod.Status.InitContainerStatuses {
		isSidecar := func(c corev1.Container) bool { return c.Name == s.Name && c.RestartPolicy != nil }
		if s.State.Running != nil && !slices.ContainsFunc(pod.Spec.InitContainers, isSidecar) {
			return s.Name
		}
	}
	return ""
}

// waitOf returns for how much of the test a pod has not been Ready, or 0 if it is Ready or done.
func (v *view) waitOf(pod *corev1.Pod) time.Duration {
	ready := conditionOf(pod, corev1.PodReady)
	if ready.Status == corev1.ConditionTrue || pod.Status.Phase != corev1.PodPending && pod.Status.Phase != corev1.PodRunning {
		return 0
	}
	since := slices.MaxFunc([]time.Time{v.from, pod.CreationTimestamp.Time, ready.LastTransitionTime.Time}, time.Time.Compare)
	return v.endOf(pod).Sub(since)
}

func conditionOf(pod *corev1.Pod, kind corev1.PodConditionType) corev1.PodCondition {
	found, _ := xslices.Find(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == kind })
	return found
}

// stuckAfter is how long a finalizer may delay a deletion.
const stuckAfter = 15 * time.Second

// stuckDeletions reports the objects that wait for a finalizer.
func (v *view) stuckDeletions() []Cause {
	var causes []Cause
	for _, o := range v.Objects {
		finalizers := o.ownFinalizers()
		began := o.Deleted
		if !o.Gone.IsZero() || began.IsZero() || began.Before(v.from) || v.Now.Sub(began) < stuckAfter || len(finalizers) == 0 {
			continue
		}
		name := o.Namespace + "/" + o.Name
		causes = append(causes, Cause{
			Kind: KindWaiting, Object: name, Place: placeOf(o.File, o.Namespace, o.Name),
			Text: fmt.Sprintf("the deletion of %s %s has waited %ds for finalizer %s",
				o.Kind, strings.TrimPrefix(name, "/"), v.Now.Sub(began)/time.Second, strings.Join(finalizers, ", ")),
		})
	}
	return causes
}
