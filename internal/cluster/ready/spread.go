package ready

import (
	"context"
	"errors"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	schedulinghelpers "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// SpreadDNS moves a DNS pod if all of them run on one node of a cluster with several control planes. The
// scheduler spreads them only if it has a choice when they are created.
//
// It starts another pod first, and hands it to the ReplicaSet once it is Ready. The ReplicaSet then deletes one
// of the pods that share a node. If the new pod cannot start, nothing changes.
func SpreadDNS(ctx context.Context, c *cluster.Cluster, step status.Step) error {
	if len(c.ControlPlanes()) < 2 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, SettleTime)
	defer cancel()

	pods, err := systemPods(ctx, c, DNSPods)
	if err != nil {
		return err
	}
	for _, pod := range podsOf("Deployment", pods) { // left by a command that was killed
		if err := c.Client.CoreV1().Pods(pod.Namespace).Delete(ctx, pod.Name, metav1.DeleteOptions{}); err != nil {
			return err
		}
	}
	crowded := crowdedPods(podsOf("ReplicaSet", pods))
	if len(crowded) == 0 {
		return nil
	}
	if err := moveOne(ctx, c, crowded, step); err != nil {
		return fmt.Errorf("all DNS pods stay on %s: %w", crowded[0].Spec.NodeName, err)
	}
	return nil
}

func podsOf(kind string, pods []*corev1.Pod) []*corev1.Pod {
	return xslices.Filter(pods, func(pod *corev1.Pod) bool {
		owner := metav1.GetControllerOf(pod)
		return owner != nil && owner.Kind == kind
	})
}

// crowdedPods returns the pods if there are several, all on one node, and one of them is Ready.
func crowdedPods(pods []*corev1.Pod) []*corev1.Pod {
	isElsewhere := func(pod *corev1.Pod) bool { return pod.Spec.NodeName != pods[0].Spec.NodeName }
	if len(pods) < 2 || slices.ContainsFunc(pods, isElsewhere) || !slices.ContainsFunc(pods, readiness.PodReady) {
		return nil
	}
	return pods
}

func moveOne(ctx context.Context, c *cluster.Cluster, crowded []*corev1.Pod, step status.Step) error {
	node, err := otherNode(ctx, c, crowded[0])
	if node == "" {
		return err
	}
	set, err := c.Client.AppsV1().ReplicaSets(metav1.NamespaceSystem).Get(ctx, metav1.GetControllerOf(crowded[0]).Name, metav1.GetOptions{})
	if err != nil {
		return err
	}

	pods := c.Client.CoreV1().Pods(metav1.NamespaceSystem)
	pod, err := pods.Create(ctx, surgePod(set, node), metav1.CreateOptions{})
	if err != nil {
		return err
	}
	err = awaitPod(ctx, c, pod.Name, step)
	if err == nil {
		patch := encode.JSON(map[string]any{"metadata": map[string]any{
			"labels": set.Spec.Template.Labels, "ownerReferences": crowded[0].OwnerReferences,
		}})
		_, err = pods.Patch(ctx, pod.Name, types.MergePatchType, patch, metav1.PatchOptions{})
	}
	if err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), apicall.RequestTimeout)
		defer cancel()
		return errors.Join(err, pods.Delete(ctx, pod.Name, *metav1.NewDeleteOptions(0)))
	}
	return Await(ctx, step, dnsPodCount(c, len(crowded)))
}

// surgePod returns a pod that the ReplicaSet does not select yet. It belongs to the Deployment, so that a drain
// can evict it if kluster is killed meanwhile.
func surgePod(set *appsv1.ReplicaSet, node string) *corev1.Pod {
	template := set.Spec.Template.DeepCopy()
	pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
	pod.GenerateName = set.Name + "-"
	pod.OwnerReferences = set.OwnerReferences
	pod.Spec.NodeName = node
	delete(pod.Labels, appsv1.DefaultDeploymentUniqueLabelKey)
	return pod
}

// otherNode returns another node that can run a pod, or "".
func otherNode(ctx context.Context, c *cluster.Cluster, pod *corev1.Pod) (string, error) {
	list, err := c.Client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: nodespec.RealNodes})
	if err != nil {
		return "", fmt.Errorf("listing nodes: %w", err)
	}
	for _, node := range list.Items {
		if node.Name != pod.Spec.NodeName && !c.IsDown(node.Name) && readiness.NodeSaysReady(&node) && accepts(&node, pod) {
			return node.Name, nil
		}
	}
	return "", nil
}

// accepts reports whether a node's labels and taints allow a pod.
func accepts(node *corev1.Node, pod *corev1.Pod) bool {
	repels := func(taint *corev1.Taint) bool { return taint.Effect != corev1.TaintEffectPreferNoSchedule }
	_, isRepelled := schedulinghelpers.FindMatchingUntoleratedTaint(klog.Background(), node.Spec.Taints, pod.Spec.Tolerations, repels, false)
	matches, err := nodeaffinity.GetRequiredNodeAffinity(pod).Match(node)
	return err == nil && matches && !isRepelled && !node.Spec.Unschedulable
}

func awaitPod(ctx context.Context, c *cluster.Cluster, name string, step status.Step) error {
	return Await(ctx, step, Condition{Kind: KindDNS, Check: func(ctx context.Context) error {
		pod, err := c.Client.CoreV1().Pods(metav1.NamespaceSystem).Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		if !readiness.PodReady(pod) {
			return fmt.Errorf("a new DNS pod on %s is %s", pod.Spec.NodeName, apicall.PodState(pod))
		}
		return nil
	}})
}

func dnsPodCount(c *cluster.Cluster, most int) Condition {
	return Condition{Kind: KindDNS, Check: func(ctx context.Context) error {
		pods, err := systemPods(ctx, c, DNSPods+","+appsv1.DefaultDeploymentUniqueLabelKey)
		if len(pods) > most {
			return errors.New("the ReplicaSet has not deleted its surplus pod")
		}
		return err
	}}
}
