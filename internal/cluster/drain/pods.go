package drain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/apicall"
)

// pollEvery is the poll interval during a drain. It can be long because pods take seconds to
// terminate.
const pollEvery = 500 * time.Millisecond

// Drain evicts the node's pods, respecting PodDisruptionBudgets, and waits until they are gone. It
// ignores DaemonSet pods and pods scheduled after the drain began, because both tolerate the cordon
// and would keep coming back. Drain has no timeout of its own, so ctx should have a deadline.
func (d *Node) Drain(ctx context.Context, step status.Step) error {
	var left, refused []string
	first, err := d.pods(ctx)
	if err != nil {
		return err
	}
	for {
		pods, err := d.pods(ctx)
		pods = slices.DeleteFunc(pods, func(p corev1.Pod) bool {
			return !slices.ContainsFunc(first, func(f corev1.Pod) bool { return f.UID == p.UID })
		})
		if err != nil && apicall.Permanent(err) != nil && ctx.Err() == nil {
			return err
		}
		if err == nil && len(pods) == 0 {
			return nil
		}
		if err == nil {
			left, refused = xslices.Map(pods, PodName), nil
			for _, p := range pods {
				if p.DeletionTimestamp != nil {
					continue
				}
				err := d.evict(ctx, p)
				switch {
				case apierrors.IsTooManyRequests(err):
					refused = append(refused, PodName(p)+": "+err.Error())
				case err != nil && apicall.Permanent(err) != nil && ctx.Err() == nil:
					return fmt.Errorf("evicting %s: %w", PodName(p), err)
				}
			}
			step.Detail(status.Count(len(left), "pod") + " left")
		}
		if !wait.For(ctx, pollEvery) {
			if len(refused) > 0 {
				return d.undrainable(context.Cause(ctx), refused)
			}
			return fmt.Errorf("%w: pods still on the node: %s", context.Cause(ctx), strings.Join(left, ", "))
		}
	}
}

// evict requests the eviction of a pod. A pod that is already gone is not an error.
func (d *Node) evict(ctx context.Context, p corev1.Pod, options ...string) error {
	ctx, cancel := context.WithTimeout(ctx, apicall.RequestTimeout)
	defer cancel()
	err := d.Client.PolicyV1().Evictions(p.Namespace).Evict(ctx, &policyv1.Eviction{
		ObjectMeta:    metav1.ObjectMeta{Name: p.Name, Namespace: p.Namespace},
		DeleteOptions: &metav1.DeleteOptions{DryRun: options, Preconditions: metav1.NewUIDPreconditions(string(p.UID))},
	})
	return apicall.Ignore(err, IsGone)
}

// IsGone reports whether err means that a pod was deleted or replaced. Use it only for requests
// with a UID precondition, where a Conflict error means that the pod was replaced.
func IsGone(err error) bool { return apierrors.IsNotFound(err) || apierrors.IsConflict(err) }

// forbidden reports whether a PodDisruptionBudget currently blocks the eviction of p.
func (d *Node) forbidden(ctx context.Context, p corev1.Pod) (bool, error) {
	return apicall.Fetch(ctx, "checking whether "+PodName(p)+" can be evicted", func(ctx context.Context) (bool, error) {
		err := d.evict(ctx, p, metav1.DryRunAll)
		return apierrors.IsTooManyRequests(err), apicall.Ignore(err, apierrors.IsTooManyRequests)
	})
}

// blocked returns the names of the pods that cannot be evicted now.
func (d *Node) blocked(ctx context.Context) ([]string, error) {
	pods, err := d.pods(ctx)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, p := range pods {
		forbidden, err := d.forbidden(ctx, p)
		if err != nil {
			return names, err
		}
		if forbidden {
			names = append(names, PodName(p))
		}
	}
	return names, nil
}

// AwaitBudgets waits until no PodDisruptionBudget blocks the drain.
func (d *Node) AwaitBudgets(ctx context.Context, step status.Step) error {
	if cluster.IsControlPlane(d.Machine) && len(d.controlPlanes()) == 1 {
		step.Note("%s is the only control plane: the API will be unavailable until it is back", d.Machine.Name)
	}
	for {
		blocked, err := d.blocked(ctx)
		switch {
		case err == nil && len(blocked) == 0:
			return nil
		case err == nil:
			step.Detail("waiting for the PodDisruptionBudget of " + blocked[0])
		case apicall.Permanent(err) != nil:
			return err
		}
		if !wait.For(ctx, pollEvery) {
			return d.undrainable(errors.Join(context.Cause(ctx), err), blocked)
		}
	}
}

// pods returns the node's pods that a drain evicts.
func (d *Node) pods(ctx context.Context) ([]corev1.Pod, error) {
	pods, err := PodsOn(ctx, d.Client, d.Machine.Name)
	return slices.DeleteFunc(pods, func(p corev1.Pod) bool { return !evictable(&p) }), err
}

// PodsOn returns the pods that are bound to a node.
func PodsOn(ctx context.Context, client kubernetes.Interface, node string) (pods []corev1.Pod, err error) {
	err = apicall.Persist(ctx, "listing pods on node "+node, func(ctx context.Context) error {
		list, err := client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{
			FieldSelector: fields.OneTermEqualSelector("spec.nodeName", node).String(),
		})
		if err == nil { // filter again for clients that ignore field selectors
			pods = slices.DeleteFunc(list.Items, func(p corev1.Pod) bool { return p.Spec.NodeName != node })
		}
		return err
	})
	return pods, err
}

// evictable reports whether a drain evicts p. A drain skips finished pods. It also skips static and
// DaemonSet pods, because they are tied to the node.
func evictable(p *corev1.Pod) bool {
	if _, static := p.Annotations[corev1.MirrorPodAnnotationKey]; static {
		return false
	}
	if owner := metav1.GetControllerOf(p); owner != nil && owner.Kind == "DaemonSet" {
		return false
	}
	return p.Status.Phase != corev1.PodSucceeded && p.Status.Phase != corev1.PodFailed
}

// PodName returns "namespace/name" for a pod.
func PodName(p corev1.Pod) string { return p.Namespace + "/" + p.Name }
