package harness

import (
	"context"
	"fmt"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/kube/readiness"
)

// PodReady reports whether a pod is Ready and not terminating.
func PodReady(p *corev1.Pod) bool {
	return p.DeletionTimestamp == nil && readiness.PodReady(p)
}

// NodeReady returns a node's Ready condition, or the zero value if it has none yet.
func NodeReady(n corev1.Node) corev1.NodeCondition {
	for _, c := range n.Status.Conditions {
		if c.Type == corev1.NodeReady {
			return c
		}
	}
	return corev1.NodeCondition{}
}

// unready returns the reason why a node is not ready, or "" if it is ready. The node must have
// reported Ready after the given time. It must also be free of the not-ready and unreachable
// taints, which Kubernetes removes shortly after the node becomes Ready.
func unready(n corev1.Node, since time.Time) string {
	r := NodeReady(n)
	since = since.Truncate(time.Second) // heartbeats have one-second precision
	if r.Status != corev1.ConditionTrue || r.LastHeartbeatTime.Time.Before(since) {
		return fmt.Sprintf("%s: Ready=%s at %s, want a heartbeat after %s: %s %s", n.Name, r.Status, r.LastHeartbeatTime, since, r.Reason, r.Message)
	}
	for _, t := range n.Spec.Taints {
		if t.Key == corev1.TaintNodeNotReady || t.Key == corev1.TaintNodeUnreachable {
			return fmt.Sprintf("%s: taint %s", n.Name, t.Key)
		}
	}
	return ""
}

// NotReady returns the nodes that are not Ready, each with the reason.
func (c *Cluster) NotReady(ctx context.Context) ([]string, error) {
	return unreadyNodes(ctx, c, func(context.Context, string) (time.Time, error) { return time.Time{}, nil })
}

// Unheard returns the nodes that have not reported Ready since their container last started. The
// Ready condition alone is not enough, because the API server keeps a killed node's stale status.
func (c *Cluster) Unheard(ctx context.Context, e *Engine) ([]string, error) {
	return unreadyNodes(ctx, c, func(ctx context.Context, name string) (time.Time, error) {
		machine, err := e.Inspect(ctx, name)
		return machine.Started, err
	})
}

func unreadyNodes(ctx context.Context, c *Cluster, since func(ctx context.Context, name string) (time.Time, error)) ([]string, error) {
	list, err := c.Client.CoreV1().Nodes().List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, err
	}
	var out []string
	for _, n := range list.Items {
		at, err := since(ctx, n.Name)
		if err != nil {
			return nil, err
		}
		if why := unready(n, at); why != "" {
			out = append(out, why)
		}
	}
	return out, nil
}

// AwaitNodes waits until every node has reported Ready since it last started.
func (c *Cluster) AwaitNodes(ctx context.Context, e *Engine, within time.Duration) {
	ginkgo.GinkgoHelper()
	gomega.Eventually(ctx, func(ctx context.Context) ([]string, error) { return c.Unheard(ctx, e) }).
		WithTimeout(within).Should(gomega.BeEmpty(), "all nodes should be Ready")
}

// AwaitNode waits until a node's kubelet has reported Ready after the given time.
func (c *Cluster) AwaitNode(ctx context.Context, name string, since time.Time, within time.Duration) {
	ginkgo.GinkgoHelper()
	gomega.Eventually(ctx, func(ctx context.Context) (string, error) {
		n, err := c.Client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return "", err
		}
		return unready(*n, since), nil
	}).WithTimeout(within).Should(gomega.BeEmpty(), "node %s should be Ready", name)
}

// Deploy creates a Deployment and waits until it is fully available.
func (c *Cluster) Deploy(ctx context.Context, ns string, d *appsv1.Deployment) {
	ginkgo.GinkgoHelper()
	_, err := c.Client.AppsV1().Deployments(ns).Create(ctx, d, metav1.CreateOptions{})
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	c.AwaitDeployment(ctx, ns, d.Name)
}

// AwaitDeployment waits until a Deployment is fully available.
func (c *Cluster) AwaitDeployment(ctx context.Context, ns, name string) {
	ginkgo.GinkgoHelper()
	gomega.Eventually(ctx, func(ctx context.Context) (string, error) {
		d, err := c.Client.AppsV1().Deployments(ns).Get(ctx, name, metav1.GetOptions{})
		if err != nil {
			return "", err
		}
		s := d.Status
		return missing(s.ObservedGeneration >= d.Generation, s.AvailableReplicas, s.UpdatedReplicas, s.Replicas, *d.Spec.Replicas), nil
	}).WithTimeout(PodTimeout).Should(gomega.BeEmpty(), "deployment %s/%s should be available", ns, name)
}

func missing(observed bool, available, updated, replicas, want int32) string {
	if observed && available == want && updated == want && replicas == want {
		return ""
	}
	return fmt.Sprintf("observed %t, available %d, updated %d, replicas %d, want %d", observed, available, updated, replicas, want)
}

// DeployEverywhere creates a DaemonSet and waits for a ready pod on every node. It returns the pods
// by node name.
func (c *Cluster) DeployEverywhere(ctx context.Context, ns string, d *appsv1.DaemonSet) map[string]corev1.Pod {
	ginkgo.GinkgoHelper()
	_, err := c.Client.AppsV1().DaemonSets(ns).Create(ctx, d, metav1.CreateOptions{})
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	nodes := len(c.Nodes(ctx))
	ready := map[string]corev1.Pod{}
	gomega.Eventually(ctx, func(ctx context.Context) (map[string]corev1.Pod, error) {
		list, err := c.Client.CoreV1().Pods(ns).List(ctx, metav1.ListOptions{LabelSelector: "app=" + d.Name})
		if err != nil {
			return nil, err
		}
		clear(ready)
		for _, p := range list.Items {
			if PodReady(&p) {
				ready[p.Spec.NodeName] = p
			}
		}
		return ready, nil
	}).WithTimeout(PodTimeout).Should(gomega.HaveLen(nodes), "DaemonSet %s/%s should have a ready pod on every node", ns, d.Name)
	return ready
}
