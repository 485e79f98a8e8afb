package ready

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	schedulinghelpers "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
)

// SpreadDNS moves a DNS pod if all of them run on one node of a cluster with several control planes. The
// scheduler spreads them only if it has a choice when they are created.
func SpreadDNS(ctx context.Context, opened *cluster.Cluster, step status.Step) error {
	c := checker{opened}
	if len(xslices.Filter(c.Machines, cluster.Node.IsControlPlane)) < 2 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	pods, err := apicall.Fetch(ctx, "finding the DNS pods", c.dnsPods)
	if err != nil {
		return err
	}
	nodes, err := apicall.Fetch(ctx, "finding nodes for DNS", c.readyNodes)
	if err != nil {
		return err
	}
	pod := surplusPod(pods, nodes)
	if pod == nil {
		return nil
	}

	step.Detail("moving " + pod.Name + " off " + pod.Spec.NodeName)
	err = c.Client.PolicyV1().Evictions(pod.Namespace).Evict(ctx, &policyv1.Eviction{
		ObjectMeta:    metav1.ObjectMeta{Name: pod.Name, Namespace: pod.Namespace},
		DeleteOptions: &metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(pod.UID))},
	})
	if err != nil {
		return fmt.Errorf("all DNS pods run on %s: evicting %s: %w", pod.Spec.NodeName, pod.Name, err)
	}
	return repeat(ctx, step, func(ctx context.Context) error { return c.checkDNSPods(ctx, len(pods)) })
}

// surplusPod returns the pod to move, or nil. Another one stays Ready, and a controller replaces this one.
func surplusPod(pods []*corev1.Pod, nodes []corev1.Node) *corev1.Pod {
	stays, found := xslices.Find(pods, readiness.PodReady)
	if !found {
		return nil
	}

	var surplus *corev1.Pod
	for _, pod := range pods {
		if pod.Spec.NodeName != stays.Spec.NodeName {
			return nil
		}
		if pod != stays && metav1.GetControllerOf(pod) != nil {
			surplus = pod
		}
	}
	if surplus == nil {
		return nil
	}

	isAlternative := func(node corev1.Node) bool { return node.Name != surplus.Spec.NodeName && accepts(&node, surplus) }
	if !slices.ContainsFunc(nodes, isAlternative) {
		return nil
	}
	return surplus
}

// accepts reports whether a node's labels and taints allow a pod.
func accepts(node *corev1.Node, pod *corev1.Pod) bool {
	repels := func(taint *corev1.Taint) bool { return taint.Effect != corev1.TaintEffectPreferNoSchedule }
	_, isRepelled := schedulinghelpers.FindMatchingUntoleratedTaint(klog.Background(), node.Spec.Taints, pod.Spec.Tolerations, repels, false)
	matches, err := nodeaffinity.GetRequiredNodeAffinity(pod).Match(node)
	return err == nil && matches && !isRepelled && !node.Spec.Unschedulable
}

func (c checker) checkDNSPods(ctx context.Context, want int) error {
	pods, err := c.dnsPods(ctx)
	if err != nil {
		return err
	}
	if len(xslices.Filter(pods, readiness.PodReady)) < want {
		return errors.New("a DNS pod that has moved is not Ready")
	}
	return nil
}
