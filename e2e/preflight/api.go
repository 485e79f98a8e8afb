package preflight

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/readiness"
)

// unreachable converts the error of the first API request into a Problem.
func unreachable(ctx context.Context, err error) Problem {
	p := Problem{Level: Error, What: "the API server is not responding", Cause: oneLine(err)}
	if apierrors.IsUnauthorized(err) || apierrors.IsForbidden(err) {
		p.What = "the API server denied access"
		p.Next = "use a kubeconfig with valid cluster administrator credentials"
		return p
	}
	if cause := context.Cause(ctx); cause != nil && !errors.Is(err, cause) {
		p.Cause = fmt.Sprintf("%v (%s)", cause, p.Cause)
	}
	p.Next = "check that the cluster is running (kluster get clusters) and that the kubeconfig has the right address (kubectl get --raw /readyz)"
	return p
}

// permissions checks for cluster-admin permissions, because specs create cluster roles, nodes and
// webhooks.
func (e *checker) permissions(ctx context.Context) []Problem {
	review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{
		ResourceAttributes: &authorizationv1.ResourceAttributes{Verb: "*", Group: "*", Resource: "*"},
	}}
	response, err := e.client.AuthorizationV1().SelfSubjectAccessReviews().Create(ctx, review, metav1.CreateOptions{})
	switch {
	case err != nil:
		return checkFailed("user permissions", err)
	case response.Status.Allowed || !e.upstream():
		return nil
	}
	return []Problem{{
		Error, "the user lacks cluster-admin permissions", "the specs act as a cluster administrator",
		"use a kubeconfig whose user is bound to the cluster-admin role",
	}}
}

// Pods get some time to become ready, because in a new cluster they stay unready until the
// kubelet's next probe.
const (
	podStartTimeout = 90 * time.Second
	pollInterval    = 500 * time.Millisecond
)

// systemPods checks that every kube-system pod is ready or has succeeded, as the Kubernetes suite
// requires at startup. It waits for recently started pods unless another check has already failed.
func (e *checker) systemPods(ctx context.Context) []Problem {
	for {
		pods, err := e.client.CoreV1().Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{})
		if err != nil {
			return checkFailed("pods in "+metav1.NamespaceSystem, err)
		}
		unready := xslices.Filter(pods.Items, func(pod corev1.Pod) bool { return podProblem(&pod) != "" })
		if len(unready) == 0 {
			return nil
		}
		if e.failed || slices.ContainsFunc(unready, e.isOverdue) || !wait.For(ctx, pollInterval) {
			return e.notReadyPods(unready, len(pods.Items))
		}
	}
}

// isOverdue reports whether a pod has been unready for longer than podStartTimeout. It measures
// from the last change of the Ready condition, because old pods restart when a node reboots or
// changes its container runtime. The time that its node was down does not count.
func (e *checker) isOverdue(pod corev1.Pod) bool {
	if e.hasJustReturned(pod.Spec.NodeName) {
		return false
	}
	since := pod.CreationTimestamp.Time
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady && c.LastTransitionTime.After(since) {
			since = c.LastTransitionTime.Time
		}
	}
	return time.Since(since) > podStartTimeout
}

// hasJustReturned reports whether a node became Ready within the last podStartTimeout.
func (e *checker) hasJustReturned(name string) bool {
	node, _ := xslices.Find(e.nodes, func(n corev1.Node) bool { return n.Name == name })
	return readiness.NodeSaysReady(&node) && time.Since(readiness.NodeCondition(&node).LastTransitionTime.Time) <= podStartTimeout
}

func (e *checker) notReadyPods(unready []corev1.Pod, all int) []Problem {
	why := xslices.Map(unready, func(pod corev1.Pod) string { return pod.Name + " (" + podProblem(&pod) + ")" })
	return []Problem{{
		e.startupLevel(), fmt.Sprintf("%d of %d pods in %s are not ready", len(unready), all, metav1.NamespaceSystem), strings.Join(why, ", "),
		fmt.Sprintf("wait for the pods to become ready, or inspect them: kubectl -n %s describe pod %s", metav1.NamespaceSystem, unready[0].Name),
	}}
}

// startupLevel returns the severity of a problem that keeps the Kubernetes e2e framework from
// starting: Error if the suite uses that framework, and Warning otherwise.
func (e *checker) startupLevel() Level {
	if e.upstream() {
		return Error
	}
	return Warning
}

// podProblem returns the reason why a pod is not ready, or "" if the pod is ready or has finished.
func podProblem(pod *corev1.Pod) string {
	switch pod.Status.Phase {
	case corev1.PodSucceeded:
		return ""
	case corev1.PodFailed:
		if metav1.GetControllerOf(pod) != nil {
			return "" // not a problem: the pod's controller will replace it
		}
		return "failed: " + pod.Status.Reason
	}
	if readiness.PodReady(pod) {
		return ""
	}
	for _, c := range pod.Status.ContainerStatuses {
		if w := c.State.Waiting; w != nil && w.Reason != "" {
			return w.Reason
		}
	}
	for _, c := range pod.Status.Conditions {
		if c.Status == corev1.ConditionFalse && c.Message != "" {
			return c.Message
		}
	}
	return strings.ToLower(string(pod.Status.Phase))
}

// leftovers looks for namespaces that an earlier run left behind. Their pods use resources that the
// scheduling specs need.
func (e *checker) leftovers(ctx context.Context) []Problem {
	list, err := e.client.CoreV1().Namespaces().List(ctx, metav1.ListOptions{LabelSelector: runLabel})
	if err != nil {
		return checkFailed("namespaces", err)
	}
	if len(list.Items) == 0 {
		return nil
	}
	names := xslices.Map(list.Items, func(ns corev1.Namespace) string { return ns.Name })
	return []Problem{{
		Warning, "found namespaces from an earlier run: " + status.Few(names, 3),
		"their workloads can break specs that count pods or node resources",
		"kubectl delete namespaces -l " + runLabel,
	}}
}

// runLabel is set on every namespace that the Kubernetes e2e framework creates.
const runLabel = "e2e-run"
