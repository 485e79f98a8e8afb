package reset

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// This file decides when the checkpoint's pods work again, and which of them have failed.

const (
	// unreadyTimeout is how long a pod that keeps running may be unready once the others are back.
	unreadyTimeout = 30 * time.Second
	// podTimeout limits the wait for a pod's ports, and the wait of failed pods for starting ones.
	podTimeout = time.Minute
	// maxRestarts is the restart count at which a container is broken. While other pods are starting, it
	// may be waiting for them, and gets patientRestarts. The kubelet reaches those after 30 s and 150 s.
	maxRestarts, patientRestarts = 3, 5
)

// failedPodsError names pods that need another start, for example because they lost their database.
type failedPodsError struct{ keys sets.Set[string] }

func (e *failedPodsError) Error() string {
	return "pod " + sets.List(e.keys)[0][len(pods):] + " has failed during the reset"
}

// podWatch follows the checkpoint's pods through a series of observations. It has no side effects.
type podWatch struct {
	goal  goal
	plan  plan
	began time.Time
	// seeded holds the pods that get saved emptyDir data, and late those of them that have started without it.
	seeded, late sets.Set[types.UID]
	// keptReady is the last time at which the pods that kept running were ready, or had reason not to be.
	keptReady time.Time
	// sawExit is true if a restarted container has exited. Without a readiness probe, one that keeps crashing
	// is Ready for a moment.
	sawExit bool
	// notListening names the pods whose ports did not come back in time.
	notListening sets.Set[string]
}

func newPodWatch(g goal, p plan, now time.Time) *podWatch {
	return &podWatch{goal: g, plan: p, began: now, keptReady: now, notListening: sets.New[string]()}
}

// next describes a pod that is not back yet, or returns "". Failed pods get another start only when
// the others are back, because they may need those.
func (w *podWatch) next(seen *observation) (string, error) {
	var starting, crashing string
	again := sets.New[string]()
	for _, saved := range w.goal.saved.restarted(w.plan) {
		live := seen.live[keyOf(saved)]
		if live == nil {
			continue
		}
		now, n := as[corev1.Pod](live), seen.nodes[saved.Spec.NodeName]
		switch {
		case w.seeded.Has(saved.UID) && w.goal.runsOtherBuild(saved, n): // it has pulled one since it got its data
			again.Insert(live.key)
		case w.late.Has(saved.UID) && !w.plan.revived.Has(live.key):
			again.Insert(live.key)
		case wasCrashing(saved) || hasFinished(now):
		case slices.ContainsFunc(statusesOf(now), isCrashing):
			crashing = "Pod " + nameOf(saved) + ": keeps crashing"
			if !w.plan.revived.Has(live.key) {
				again.Insert(live.key)
			}
		default:
			starting = cmp.Or(starting, w.starting(saved, now, seen))
		}
	}
	if err := w.checkCrashLoops(seen.live, starting == ""); err != nil {
		return "", err
	}
	failed := w.failedKeptPods(seen, starting != "" || crashing != "")
	again = again.Union(failed)
	if len(again) == 0 {
		return cmp.Or(starting, crashing), nil
	}
	// A starting pod may in turn need a failed one, which the kubelet does not always start again.
	if starting == "" || len(failed) > 0 && seen.at.Sub(w.began) > podTimeout {
		return "", &failedPodsError{again}
	}
	return starting, nil
}

// isCrashing ignores a first exit, after which the kubelet does not back off.
func isCrashing(c corev1.ContainerStatus) bool {
	if c.State.Waiting != nil {
		return c.State.Waiting.Reason == "CrashLoopBackOff"
	}
	return c.RestartCount > 0 && c.State.Terminated != nil && c.State.Terminated.ExitCode != 0
}

// starting describes what a restarted pod had at the checkpoint and lacks now, or returns "".
func (w *podWatch) starting(saved, now *corev1.Pod, seen *observation) string {
	name := "Pod " + nameOf(saved)
	if readiness.PodReady(saved) && !readiness.PodReady(now) {
		return name + ": not ready"
	}
	n, isReal := seen.nodes[saved.Spec.NodeName]
	if !isReal {
		return ""
	}
	w.sawExit = w.sawExit || n.hasExits(saved)
	for _, was := range saved.Status.ContainerStatuses {
		hasName := func(c corev1.ContainerStatus) bool { return c.Name == was.Name }
		shown, _ := xslices.Find(now.Status.ContainerStatuses, hasName)
		runs := func(c agentapi.Container) bool { return c.ID == idOf(shown) && isAlive(c, saved) }
		isDone := shown.State.Terminated != nil && saved.Spec.RestartPolicy != corev1.RestartPolicyAlways
		if was.State.Running != nil && !isDone && !slices.ContainsFunc(n.Containers, runs) {
			return name + ": container " + was.Name + " is not running"
		}
	}
	if !w.lacksPorts(saved, n) {
		w.notListening.Delete(nameOf(saved))
		return ""
	}
	if seen.at.Sub(w.began) > podTimeout {
		w.notListening.Insert(nameOf(saved))
		return ""
	}
	return fmt.Sprintf("%s: not yet listening on ports %v", name, n.Proofs[w.goal.id].Pods[saved.UID].Ports)
}

// lacksPorts only counts the ports, because some are chosen at random. Another build may have fewer.
func (w *podWatch) lacksPorts(saved *corev1.Pod, n nodeState) bool {
	want := len(n.Proofs[w.goal.id].Pods[saved.UID].Ports)
	if w.goal.runsOtherBuild(saved, n) {
		want = min(want, 1)
	}
	return isUnprobed(saved) && len(n.Ports[saved.UID]) < want
}

// isUnprobed reports whether a pod can be Ready, or can have started, before it serves requests.
func isUnprobed(saved *corev1.Pod) bool {
	lacksProbe := func(c corev1.Container) bool { return c.ReadinessProbe == nil }
	return !readiness.PodReady(saved) || slices.ContainsFunc(saved.Spec.Containers, lacksProbe)
}

// unprobed returns the restarted pods whose ports an observation must have.
func (w *podWatch) unprobed() []types.UID {
	return sets.List(uidsOf(xslices.Filter(w.goal.saved.restarted(w.plan), isUnprobed)))
}

// checkCrashLoops covers the restarted pods, and new pods that run a loaded image.
func (w *podWatch) checkCrashLoops(live state, othersAreBack bool) error {
	for _, o := range live.under(pods) {
		pod, limit := as[corev1.Pod](o), int32(patientRestarts)
		isRestarted := w.plan.restarts.Has(o.key)
		if !w.plan.reloads(pod) && (!isRestarted || wasCrashing(as[corev1.Pod](w.goal.saved.state[o.key]))) {
			continue
		}
		if othersAreBack && (w.plan.revived.Has(o.key) || !isRestarted) {
			limit = maxRestarts
		}
		for _, c := range statusesOf(pod) {
			if c.RestartCount >= limit && isCrashing(c) {
				return &crashLoopError{pod: pod, container: c, hasNewImage: w.plan.reloads(pod)}
			}
		}
	}
	return nil
}

// failedKeptPods returns the pods that kept running and are no longer proven. While others are down, a
// pod may be unready merely because it needs them.
func (w *podWatch) failedKeptPods(seen *observation, othersAreDown bool) sets.Set[string] {
	isKept := func(saved, now *corev1.Pod) bool {
		return !w.plan.restarts.Has(keyOf(saved)) && now != nil && readiness.PodReady(saved)
	}
	exited := w.goal.saved.podsWhere(seen.live, func(saved, now *corev1.Pod) bool {
		return isKept(saved, now) && !w.goal.runsSavedContainers(saved, seen)
	})
	unready := w.goal.saved.podsWhere(seen.live, func(saved, now *corev1.Pod) bool {
		return isKept(saved, now) && !readiness.PodReady(now)
	})
	if othersAreDown || len(exited) > 0 || len(unready) == 0 {
		w.keptReady = seen.at
	}
	if seen.at.Sub(w.keptReady) > unreadyTimeout {
		return unready
	}
	return exited
}
