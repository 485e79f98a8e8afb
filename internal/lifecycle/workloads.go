package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/cluster/traffic"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/provider"
)

// workloadsTimeout limits the wait for pods, because a pod that was failing before the cluster
// stopped may never become Ready.
const workloadsTimeout = time.Minute

// recentBoot is how long after a boot a node's pods may still be starting.
const recentBoot = 3 * time.Minute

// bootTime returns when a node booted, which restarts all of its pods. It returns zero if that was long ago.
func (l *operation) bootTime(ctx context.Context, n *machine) time.Time {
	if !n.since.IsZero() {
		return n.since
	}
	// The container engine has started the node, or the end of a fault has.
	asked := time.Now()
	out, err := innode.Output(ctx, l.env.Provider, n.Node, "ps", "-o", "etimes=", "-p", "1")
	if err != nil {
		return time.Time{}
	}
	age, err := time.ParseDuration(strings.TrimSpace(out) + "s")
	if err != nil || age > recentBoot {
		return time.Time{}
	}
	return asked.Add(-age)
}

func mayHaveBooted(n *machine) bool { return isNode(n) && isUp(n) && !n.resumed && !n.leaving }

// waitWorkloads waits until the pods on the booted nodes are Ready again. A pod that does not recover
// causes only a warning, because the cluster itself works.
func (l *operation) waitWorkloads(ctx context.Context, step status.Step) error {
	bounded, cancel := context.WithTimeoutCause(ctx, workloadsTimeout, fmt.Errorf("timed out after %v", workloadsTimeout))
	defer cancel()
	api := &provision.API{Batch: provision.New(l.env, &clusterconfig.Cluster{Name: l.opt.Cluster}), Client: l.client}
	bootedAt := map[string]time.Time{}
	for _, n := range xslices.Filter(l.batch, mayHaveBooted) {
		api.Nodes[n.Name] = n.Node
		if at := l.bootTime(bounded, n); !at.IsZero() {
			bootedAt[n.Name] = provider.NodeTime(ctx, l.env.Provider, at).Truncate(time.Second) // as in a pod's status
		}
	}
	err := api.WaitWorkloads(bounded, step, provision.Workloads{
		Expected: func(p *corev1.Pod) bool { return ranBefore(p, bootedAt[p.Spec.NodeName]) },
		BootedAt: bootedAt,
	})
	if _, late := errors.AsType[*steps.TimeoutError](context.Cause(ctx)); err == nil || ctx.Err() != nil && !late {
		return err
	}
	step.Note("warning: the cluster is running, but some pods are not ready: %v", err)
	return status.Skip("some pods are not ready")
}

// ranBefore reports whether a pod was running before its node booted and has not finished. It
// returns false for static pods, because waitReady already waits for the control plane.
func ranBefore(p *corev1.Pod, boot time.Time) bool {
	_, static := p.Annotations[corev1.MirrorPodAnnotationKey]
	if static || p.Status.StartTime == nil || !p.Status.StartTime.Time.Before(boot) || p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed {
		return false
	}
	return slices.ContainsFunc(p.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		return c.State.Waiting == nil || c.LastTerminationState.Terminated != nil
	})
}

// thenTraffic extends a wait for pods until requests reach them. It is one step, because a timeout during
// the wait is only a warning, and would fail the next step.
func thenTraffic(waitForPods stepFunc) stepFunc {
	return func(l *operation, ctx context.Context, step status.Step) error {
		err := waitForPods(l, ctx, step)
		if ctx.Err() != nil {
			return err
		}
		return cmp.Or(traffic.AwaitOrWarn(ctx, l.env, l.opt.Cluster, step), err)
	}
}

type stepFunc = func(*operation, context.Context, status.Step) error
