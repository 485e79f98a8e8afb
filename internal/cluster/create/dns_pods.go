package create

import (
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// dnsPods is the label that kubeadm gives to the pods of cluster DNS.
const dnsPods = "k8s-app=kube-dns"

// awaitDNSPods notices when all pods of cluster DNS run, or at the latest when ctx ends.
func (c *creation) awaitDNSPods(ctx context.Context) {
	defer close(c.dnsRuns)
	// What fails here fails the wait for the probe, too.
	_ = c.FollowPods(ctx, metav1.NamespaceSystem, metav1.ListOptions{LabelSelector: dnsPods}, func(pods map[string]*corev1.Pod) (bool, error) {
		return len(pods) > 0 && !slices.ContainsFunc(slices.Collect(maps.Values(pods)), notRunning), nil
	})
}

// notRunning reports whether a container of a pod does not run.
func notRunning(pod *corev1.Pod) bool {
	all := pod.Status.ContainerStatuses
	return len(all) == 0 || slices.ContainsFunc(all, func(cs corev1.ContainerStatus) bool { return cs.State.Running == nil })
}
