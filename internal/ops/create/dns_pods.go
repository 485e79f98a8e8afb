package create

import (
	"context"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/kube/apicall"
)

// awaitDNSPods calls p.dnsRuns when all cluster DNS pods are running or ctx is done.
func (p dnsProbe) awaitDNSPods(ctx context.Context) {
	defer p.dnsRuns()
	// The error can be ignored, because waitProbe hits the same error and reports it.
	_ = apicall.FollowPods(ctx, p.api.Client, metav1.NamespaceSystem, metav1.ListOptions{LabelSelector: ready.DNSPods}, func(pods map[string]*corev1.Pod) (bool, error) {
		return len(pods) > 0 && !slices.ContainsFunc(slices.Collect(maps.Values(pods)), notRunning), nil
	})
}

func notRunning(pod *corev1.Pod) bool {
	all := pod.Status.ContainerStatuses
	return len(all) == 0 || slices.ContainsFunc(all, func(cs corev1.ContainerStatus) bool { return cs.State.Running == nil })
}
