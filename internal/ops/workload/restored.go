package workload

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
)

// unschedulablePatience exceeds the ten seconds that the scheduler may take to retry after a change in the cluster.
const unschedulablePatience = 15 * time.Second

const forever = 100 * 365 * 24 * time.Hour

// Saved holds the pods that were Ready in a snapshot, with their statuses at that time.
type Saved struct {
	Pods []corev1.Pod
	At   time.Time
}

// AwaitRestored waits until the workloads of a snapshot work in the cluster that was created from it. A pod that
// can run has time until ctx ends.
func AwaitRestored(ctx context.Context, opened *cluster.Cluster, saved Saved, step status.Step) *Verdict {
	c := newCheck(ctx, opened, Options{}, apiTimeout)
	before := c.Before()
	before.setPods(saved.Pods)
	before.at = saved.At.Add(c.clockAhead)
	c.judge.expected = expectations(before, before.at, func(pod *corev1.Pod) bool { return before.works(pod, false) })

	w := &waiter{Check: c, step: step, isFinal: c.judge.isRestored}
	return w.conclude(ctx, forever)
}

// isRestored is like isFinal, but never gives up on a pod that has a node.
func (j *judge) isRestored(l look) bool {
	mayRun := func(pod *corev1.Pod) bool { return !isUnschedulable(pod) }
	for _, s := range xslices.Filter(l.standings, standing.isShort) {
		if len(s.young) > 0 || slices.ContainsFunc(s.down, mayRun) || l.at.Sub(j.progress) < unschedulablePatience {
			return false
		}
	}
	return !slices.ContainsFunc(l.runs, func(r runs) bool { return r.isOpen })
}
