package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/provider"
)

// workloadsTimeout limits the wait for pods, because a pod that was failing before the cluster
// stopped may never become Ready.
const workloadsTimeout = time.Minute

// booted reports whether Run booted the node, which restarts all of the node's pods.
func booted(n *machine) bool { return isNode(n) && !n.since.IsZero() && !n.resumed && !n.leaving }

func (l *operation) bootedCluster() bool { return len(l.opt.Nodes) == 0 && some(booted)(l) }

// waitWorkloads waits until the pods on the booted nodes are Ready again and receive Service
// traffic. A pod that does not recover causes only a warning, because the cluster itself works.
func (l *operation) waitWorkloads(ctx context.Context, step status.Step) error {
	bounded, cancel := context.WithTimeoutCause(ctx, workloadsTimeout, fmt.Errorf("timed out after %v", workloadsTimeout))
	defer cancel()
	bootedAt := map[string]time.Time{}
	for _, n := range xslices.Filter(l.batch, booted) {
		bootedAt[n.Name] = provider.NodeTime(ctx, l.env.Provider, n.since).Truncate(time.Second) // pod timestamps are in whole seconds
	}
	batch := l.workloadBatch(booted)
	serving := l.endpointPods(bounded)
	err := batch.WaitWorkloads(bounded, step, provision.Workloads{
		Expected: func(p *corev1.Pod) bool { return ranBefore(p, bootedAt[p.Spec.NodeName]) },
		Serving:  serving, BootedAt: bootedAt,
	})
	if err == nil && len(serving) > 0 {
		err = batch.WaitProxies(bounded)
	}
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

// endpointPods returns the pods that are endpoints of a Service, ready or not. If the API request
// fails, it returns an empty set, and the caller then does not wait for Service endpoints.
func (l *operation) endpointPods(ctx context.Context) sets.Set[types.UID] {
	pods := sets.New[types.UID]()
	list, err := l.client.DiscoveryV1().EndpointSlices(metav1.NamespaceAll).List(ctx, metav1.ListOptions{})
	if err != nil {
		return pods
	}
	for _, s := range list.Items {
		for _, e := range s.Endpoints {
			if e.TargetRef != nil {
				pods.Insert(e.TargetRef.UID)
			}
		}
	}
	return pods
}
