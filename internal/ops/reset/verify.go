package reset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// This file has the step of a reset that waits for the cluster.

const (
	// settleTime is how long a ready cluster may differ from the checkpoint. An operator may finish a
	// reconcile that began before the reset, and then correct it.
	settleTime = 10 * time.Second
	// electionTime limits the wait for a restarted leader. Its new image may not hold elections.
	electionTime = 10 * time.Second
	// brokenTimeout is how long the control plane and the nodes' units get to start.
	brokenTimeout = time.Minute
	podStartTime  = 5 * time.Second
	verifyPoll    = 200 * time.Millisecond

	awaitsQuiet = "operators to finish"
)

// unfinishedError says why the cluster does not reach the checkpoint on the chosen path.
type unfinishedError struct{ reason string }

func (e *unfinishedError) Error() string { return e.reason }

// verifier decides from a series of observations when a reset is done. It has no side effects.
type verifier struct {
	goal goal
	plan plan
	// workers are the restarted pods that may change objects.
	workers []*corev1.Pod
	// found holds the objects before the reset.
	found state
	pods  *podWatch
	// These are the last times at which the cluster was seen working, not ready, and not clean.
	worked, unready, unclean time.Time
	// before holds the objects at the time of the workers' last change.
	before state
	// busy is that change, if the workers did not stop changing objects.
	busy string
}

func newVerifier(g goal, p plan, now time.Time) *verifier {
	return &verifier{
		goal: g, plan: p, workers: g.saved.workers(p), pods: newPodWatch(g, p, now),
		worked: now, unready: now, unclean: now,
	}
}

// next returns what the reset still waits for, or "" if it is done.
func (v *verifier) next(seen *observation) (string, error) {
	if why := seen.down(); why != "" {
		v.unready, v.unclean = seen.at, seen.at
		return why, giveUpIf(seen.at.Sub(v.worked) > brokenTimeout, why)
	}
	v.worked = seen.at
	why, err := v.pods.next(seen)
	if err != nil {
		return "", err
	}
	why = cmp.Or(v.goal.saved.unready(seen.live), why)
	if why == "" && len(v.workers) > 0 {
		why = v.goal.saved.unreadyResource(seen.live)
	}
	if why != "" {
		v.unready, v.unclean = seen.at, seen.at
		return why, nil
	}
	readyFor := seen.at.Sub(v.unready)
	if why := v.goal.saved.unelected(seen.live); why != "" && v.plan.path > livePath && readyFor < electionTime {
		v.unclean = seen.at
		return why, nil
	}
	return v.compare(seen, readyFor)
}

// compare is next for a cluster that has been ready for some time.
func (v *verifier) compare(seen *observation, readyFor time.Duration) (string, error) {
	left := xslices.Filter(v.goal.saved.reported(seen.live), isLeftover)
	if why := v.unexplained(seen.live, left); why != "" {
		v.unclean = seen.at
		return why, giveUpIf(readyFor > settleTime, why)
	}
	if change := v.latestWork(seen.live, left); change != "" {
		v.unclean = seen.at
		if readyFor > quietTimeout {
			v.busy = change
			return "", nil
		}
	}
	if (v.plan.watches || v.pods.sawExit || len(v.workers) > 0) && seen.at.Sub(v.unclean) < quietPeriod {
		return awaitsQuiet, nil
	}
	return "", nil
}

// isLeftover excludes the resources of nodes. A kubelet keeps reporting a removed device plugin.
func isLeftover(d difference) bool {
	isResource := func(field string) bool { return hasPrefix(field, "status.capacity", "status.allocatable") }
	return !d.object().is(nodes) || !d.changesOnly(isResource)
}

// unexplained describes a difference that does not follow from the restart of pods, or returns "".
func (v *verifier) unexplained(live state, left []difference) string {
	evicted := v.goal.saved.podsWhere(live, func(saved, now *corev1.Pod) bool {
		return saved.Spec.RestartPolicy == corev1.RestartPolicyAlways && hasFinished(now)
	})
	for key := range evicted {
		return describe(live[key]).name() + " does not run"
	}
	left = v.withoutWork(left)
	if len(left) == 0 {
		return ""
	}
	for _, d := range left {
		if manager := lastManager(d.live); manager != "" {
			return fmt.Sprintf("the controller %q keeps making this change: %s", manager, d.change())
		}
	}
	return "something keeps making this change: " + left[0].change().String()
}

// latestWork describes what the workers have changed since the last call, or returns "". A status
// does not count, because some operators update it all the time.
func (v *verifier) latestWork(live state, left []difference) string {
	if v.before != nil {
		left = newBaseline(v.before).reported(live)
	}
	d, changed := xslices.Find(left, func(d difference) bool { return !d.changesOnly(isStatus) })
	if !changed {
		return ""
	}
	v.before = live
	return d.change().String()
}

func giveUpIf(late bool, reason string) error {
	if !late {
		return nil
	}
	return &unfinishedError{reason: reason}
}

// verify waits until the cluster is ready, and equals the checkpoint apart from the work of the pods
// that started again.
func (r *reset) verify(ctx context.Context, step status.Step) error {
	for {
		err := r.awaitEqual(ctx, step)
		if crash, isCrash := errors.AsType[*crashLoopError](err); isCrash {
			return r.explain(ctx, crash)
		}
		failed, hasFailed := errors.AsType[*failedPodsError](err)
		if !hasFailed {
			return err
		}
		step.Detail(failed.Error())
		if err := r.revive(ctx, failed.keys); err != nil {
			return err
		}
	}
}

func (r *reset) awaitEqual(ctx context.Context, step status.Step) error {
	v := newVerifier(r.goal, r.plan, time.Now())
	v.found, v.pods.seeded = r.found, r.seeding.pods()
	if len(v.pods.seeded) == 0 { // those pods need the reset's help to start
		r.target.awaitPods(ctx, r.goal.saved.restarted(r.plan))
	}
	awaitLoad := r.opt.Pool.AwaitLoad != nil && len(r.result.Restarted) > 0
	for why := "etcd"; ; wait.For(ctx, verifyPoll) {
		if err := r.lookAndSeed(ctx, view{Inspect: agentapi.Inspect{PortsOf: v.pods.unprobed()}}); err != nil {
			return fmt.Errorf("waiting for %s: %w", why, err)
		}
		v.pods.late = r.seeding.late()
		var err error
		why, err = v.next(r.seen)
		if err != nil {
			return err
		}
		if v.busy != "" {
			r.target.warnOfChanges(v.busy, r.from.Name)
		}
		if why = cmp.Or(why, r.seeding.waitsFor()); why == "" {
			r.result.NotListening = sets.List(v.pods.notListening)
			return r.target.write(ctx, heldEvents(r.seen.live))
		}
		step.Detail(why)
		slog.Debug("reset waits", "for", why)
		if why == awaitsQuiet && awaitLoad {
			if err := r.opt.Pool.AwaitLoad(ctx, step); err != nil {
				return err
			}
			awaitLoad, v.unclean = false, time.Now()
		}
	}
}

// awaitPods watches the restarted pods for a moment, because polling etcd would slow down their start.
func (t *target) awaitPods(ctx context.Context, restarted []*corev1.Pod) {
	expected := xslices.Filter(restarted, readiness.PodReady)
	if len(expected) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, podStartTime)
	defer cancel()
	if t.Connect(ctx) != nil {
		return
	}
	_ = apicall.FollowPods(ctx, t.Client, metav1.NamespaceAll, metav1.ListOptions{}, func(now map[string]*corev1.Pod) (bool, error) {
		isStarting := func(pod *corev1.Pod) bool { return now[nameOf(pod)] != nil && !readiness.PodReady(now[nameOf(pod)]) }
		return !slices.ContainsFunc(expected, isStarting), nil
	})
}

// isVerified reports whether the last look came after the last change, and found nothing to wait for.
func (r *reset) isVerified() bool {
	if r.plan.path > livePath {
		return false
	}
	why, err := newVerifier(r.goal, r.plan, r.seen.at).next(r.seen)
	return why == "" && err == nil
}
