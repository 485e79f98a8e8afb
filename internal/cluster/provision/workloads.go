package provision

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/condition"
)

const (
	workloadsPollInterval = 200 * time.Millisecond
	// unschedulableTimeout is how long to wait for an unschedulable pod. It exceeds the ten seconds
	// that the scheduler may take to retry after a change in the cluster.
	unschedulableTimeout = 15 * time.Second
)

// Workloads describes the pods that should run again after a restore or a start.
type Workloads struct {
	// Expected selects the pods to wait for.
	Expected func(*corev1.Pod) bool
	// BootedAt maps the names of restarted nodes to their boot times. The times help to detect
	// stale data: after a restart, the API server briefly shows the old pod status.
	BootedAt map[string]time.Time
}

// WaitWorkloads waits until the expected pods are Ready. An unschedulable pod causes a warning, not an error.
func (b *API) WaitWorkloads(ctx context.Context, step status.Step, w Workloads) error {
	var now pendingPods
	began, active := time.Now(), metav1.ListOptions{FieldSelector: "status.phase!=Succeeded,status.phase!=Failed"}
	for pace := wait.Every(workloadsPollInterval); ; {
		err := b.FollowPods(ctx, metav1.NamespaceAll, active, func(pods map[string]*corev1.Pod) (bool, error) {
			now = w.pending(pods)
			if all := now.reasons(); len(all) > 0 {
				step.Detail(status.Count(len(all), "pod") + " left; " + all[0])
			}
			return len(now.notReady) == 0, nil
		})
		if err == nil && (len(now.unschedulable) == 0 || time.Since(began) > unschedulableTimeout) {
			break
		}
		if err == nil && !pace.For(ctx) {
			err = context.Cause(ctx)
		}
		if err != nil {
			return fmt.Errorf("%w: %s", err, cmp.Or(strings.Join(now.reasons(), "; "), "cannot list pods"))
		}
	}
	for _, pod := range now.unschedulable {
		b.Note("WARNING: cannot schedule pod " + pod)
	}
	return nil
}

// pendingPods holds the pods that have not recovered yet.
type pendingPods struct {
	notReady, unschedulable []string // each as "name: reason"
}

// reasons returns a "name: reason" line for each pending pod.
func (p pendingPods) reasons() []string { return slices.Concat(p.notReady, p.unschedulable) }

func (w Workloads) pending(pods map[string]*corev1.Pod) pendingPods {
	var now pendingPods
	for _, name := range slices.Sorted(maps.Keys(pods)) {
		switch p := pods[name]; {
		case !w.Expected(p) || p.DeletionTimestamp != nil:
		case slices.ContainsFunc(p.Status.Conditions, func(is corev1.PodCondition) bool { return is.Reason == corev1.PodReasonUnschedulable }):
			now.unschedulable = append(now.unschedulable, name+": "+apicall.PodState(p))
		case w.isStale(p):
			now.notReady = append(now.notReady, name+": not restarted yet")
		case !condition.PodReady(p):
			now.notReady = append(now.notReady, name+": "+apicall.PodState(p))
		}
	}
	return now
}

// isStale reports whether a pod's status predates the boot of its node.
func (w Workloads) isStale(p *corev1.Pod) bool {
	return slices.ContainsFunc(p.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		return c.State.Running != nil && c.State.Running.StartedAt.Time.Before(w.BootedAt[p.Spec.NodeName])
	})
}
