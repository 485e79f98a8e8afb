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

	"github.com/kluster-project/kluster/internal/base/wait"
)

// unreachable returns the problem for a failed initial API request.
func unreachable(ctx context.Context, err error) Problem {
	p := Problem{Level: Error, What: "the API server is not responding", Cause: oneLine(err)}
	switch {
	case apierrors.IsUnauthorized(err), apierrors.IsForbidden(err):
		p.What = "the API server denied access"
		p.Next = "use a kubeconfig with valid cluster administrator credentials"
	default:
		if cause := context.Cause(ctx); cause != nil && !errors.Is(err, cause) {
			p.Cause = fmt.Sprintf("%v (%s)", cause, p.Cause)
		}
		p.Next = "check that the cluster is running (kluster get clusters) and that the kubeconfig has the right address (kubectl get --raw /readyz)"
	}
	return p
}

// rights checks for cluster-admin permissions, because specs create cluster roles, nodes and
// webhooks.
func (e *examination) rights(ctx context.Context) []Problem {
	review := &authorizationv1.SelfSubjectAccessReview{Spec: authorizationv1.SelfSubjectAccessReviewSpec{
		ResourceAttributes: &authorizationv1.ResourceAttributes{Verb: "*", Group: "*", Resource: "*"},
	}}
	answer, err := e.client.AuthorizationV1().SelfSubjectAccessReviews().Create(ctx, review, metav1.CreateOptions{})
	switch {
	case err != nil:
		return notKnown("user permissions", err)
	case answer.Status.Allowed || !e.upstream():
		return nil
	}
	return []Problem{{
		Error, "the user lacks cluster-admin permissions", "the specs act as a cluster administrator",
		"use a kubeconfig whose user is bound to the cluster-admin role",
	}}
}

// youth is how long a pod may take to become ready. In a new cluster, pods are not ready until the
// kubelet's next probe.
const (
	youth     = 90 * time.Second
	lookAgain = 500 * time.Millisecond
)

// systemPods applies the Kubernetes suite's start condition: every kube-system pod is ready or has
// succeeded. It waits for recently started pods unless another check has already failed.
func (e *examination) systemPods(ctx context.Context) []Problem {
	for {
		pods, err := e.client.CoreV1().Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{})
		if err != nil {
			return notKnown("pods in "+metav1.NamespaceSystem, err)
		}
		troubled := slices.DeleteFunc(slices.Clone(pods.Items), func(pod corev1.Pod) bool { return podTrouble(&pod) == "" })
		if len(troubled) == 0 {
			return nil
		}
		if e.unfit || slices.ContainsFunc(troubled, isGrownUp) || !wait.For(ctx, lookAgain) {
			return e.notReadyPods(troubled, len(pods.Items))
		}
	}
}

// isGrownUp reports whether a pod has had time to get ready. The time counts from when it was
// last ready, because a runtime swap or a reboot restarts old pods.
func isGrownUp(pod corev1.Pod) bool {
	since := pod.CreationTimestamp.Time
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady && c.LastTransitionTime.After(since) {
			since = c.LastTransitionTime.Time
		}
	}
	return time.Since(since) > youth
}

func (e *examination) notReadyPods(troubled []corev1.Pod, all int) []Problem {
	var why []string
	for _, pod := range troubled {
		why = append(why, pod.Name+" ("+podTrouble(&pod)+")")
	}
	return []Problem{{
		e.severe(), fmt.Sprintf("%d of %d pods in %s are not ready", len(troubled), all, metav1.NamespaceSystem), strings.Join(why, ", "),
		fmt.Sprintf("wait for the pods to become ready, or inspect them: kubectl -n %s describe pod %s", metav1.NamespaceSystem, troubled[0].Name),
	}}
}

// severe returns the level for a problem that stops only the Kubernetes suite from starting.
func (e *examination) severe() Level {
	if e.upstream() {
		return Error
	}
	return Warning
}

// podTrouble returns the reason why a pod is neither ready nor finished, or "" if it is either.
func podTrouble(pod *corev1.Pod) string {
	switch pod.Status.Phase {
	case corev1.PodSucceeded:
		return ""
	case corev1.PodFailed:
		if metav1.GetControllerOf(pod) != nil {
			return "" // its controller replaces it
		}
		return "failed: " + pod.Status.Reason
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue {
			return ""
		}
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

// leftovers checks for namespaces from a run that did not clean up. Their pods use resources that
// the scheduling specs need.
func (e *examination) leftovers(ctx context.Context) []Problem {
	list, err := e.client.CoreV1().Namespaces().List(ctx, metav1.ListOptions{LabelSelector: runLabel})
	if err != nil {
		return notKnown("namespaces", err)
	}
	if len(list.Items) == 0 {
		return nil
	}
	var names []string
	for _, ns := range list.Items {
		names = append(names, ns.Name)
	}
	return []Problem{{
		Warning, "found namespaces from an earlier run: " + some(names),
		"their workloads can break specs that count pods or node resources",
		"kubectl delete namespaces -l " + runLabel,
	}}
}

// runLabel is set on every namespace that the Kubernetes e2e framework creates.
const runLabel = "e2e-run"

// some joins the first few names and counts the rest.
func some(names []string) string {
	const most = 3
	if len(names) <= most {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:most], ", "), len(names)-most)
}
