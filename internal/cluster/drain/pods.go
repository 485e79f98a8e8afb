package drain

import (
	"cmp"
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

// Evict evicts the node's pods, respecting PodDisruptionBudgets, and waits until they are gone. It
// ignores DaemonSet pods and pods scheduled after the drain began, because both tolerate the cordon
// and would keep coming back. Evict has no timeout of its own, so ctx should have a deadline.
func (d *Drain) Evict(ctx context.Context, step status.Step) error {
	if !d.CanDrain(ctx) {
		return cmp.Or(context.Cause(ctx), errSilentKubelet)
	}
	err := d.drain(ctx, step)
	d.Drained = err == nil
	return err
}

// errSilentKubelet ends a drain whose pods would never terminate.
var errSilentKubelet = status.Skip("the kubelet is not responding")

// mayStay leaves the wait for CoreDNS to StopContainers, because it keeps serving for five seconds after
// its eviction. That does not work for the only control plane, whose API the replacement needs.
func (d *Drain) mayStay(p corev1.Pod) bool {
	keepsAPI := len(d.ControlPlanes()) > 1 || len(d.Nodes()) == 1
	return d.StopsContainers && keepsAPI && p.DeletionTimestamp != nil && isDNS(p.Namespace, p.Name)
}

func (d *Drain) drain(ctx context.Context, step status.Step) error {
	var left, refused []string
	var blocked []corev1.Pod
	first, err := d.pods(ctx)
	if err != nil {
		return err
	}
	for {
		pods, err := d.pods(ctx)
		pods = slices.DeleteFunc(pods, func(p corev1.Pod) bool {
			return d.mayStay(p) || !slices.ContainsFunc(first, func(f corev1.Pod) bool { return f.UID == p.UID })
		})
		if err != nil && apicall.Permanent(err) != nil && ctx.Err() == nil {
			return err
		}
		if err == nil && len(pods) == 0 {
			return nil
		}
		if err == nil {
			left, refused = xslices.Map(pods, PodName), nil
			blocked = nil
			for _, p := range pods {
				if p.DeletionTimestamp != nil {
					continue
				}
				err := d.remove(ctx, p)
				switch {
				case apierrors.IsTooManyRequests(err):
					refused = append(refused, PodName(p)+": "+err.Error())
					blocked = append(blocked, p)
				case err != nil && apicall.Permanent(err) != nil && ctx.Err() == nil:
					return fmt.Errorf("evicting %s: %w", PodName(p), err)
				}
			}
			step.Detail(status.Count(len(left), "pod") + " left")
			if !d.CanDrain(ctx) && ctx.Err() == nil { // the Node of a dead kubelet stays Ready for almost a minute
				return errSilentKubelet
			}
			if err := d.checkStuck(ctx, blocked); err != nil {
				return err
			}
		}
		if !wait.For(ctx, pollEvery) {
			if len(refused) > 0 {
				return cmp.Or(d.checkStuck(ctx, blocked), d.undrainable(context.Cause(ctx), refused))
			}
			return fmt.Errorf("%w: pods still on the node: %s", context.Cause(ctx), strings.Join(left, ", "))
		}
	}
}

// remove evicts a pod. On a cluster's only node it deletes the pod, because a budget would wait for a
// replacement that has nowhere to run.
func (d *Drain) remove(ctx context.Context, p corev1.Pod) error {
	if len(d.Nodes()) != 1 {
		return d.evict(ctx, p)
	}
	ctx, cancel := context.WithTimeout(ctx, apicall.RequestTimeout)
	defer cancel()
	options := metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(p.UID))}
	return apicall.Ignore(d.Client.CoreV1().Pods(p.Namespace).Delete(ctx, p.Name, options), IsGone)
}

// checkStuck returns an error if the budgets of some pods wait in vain.
func (d *Drain) checkStuck(ctx context.Context, blocked []corev1.Pod) error {
	if len(blocked) == 0 || d.IsBroken == nil || !d.IsBroken(ctx, blocked) {
		return nil
	}
	names := strings.Join(xslices.Map(blocked, PodName), ", ")
	return cluster.PreconditionError(fmt.Errorf("pods cannot be evicted: %s: %w", names, ErrReplicasDown),
		"repair the workload or relax its budget, and run the command again")
}

// ErrReplicasDown means that a drain stopped to keep the last working replicas of a workload.
var ErrReplicasDown = errors.New("their PodDisruptionBudget waits for replicas that do not become ready")

// evict requests the eviction of a pod. A pod that is already gone is not an error.
func (d *Drain) evict(ctx context.Context, p corev1.Pod, options ...string) error {
	ctx, cancel := context.WithTimeout(ctx, apicall.RequestTimeout)
	defer cancel()
	err := d.Client.PolicyV1().Evictions(p.Namespace).Evict(ctx, &policyv1.Eviction{
		ObjectMeta:    metav1.ObjectMeta{Name: p.Name, Namespace: p.Namespace},
		DeleteOptions: &metav1.DeleteOptions{DryRun: options, Preconditions: metav1.NewUIDPreconditions(string(p.UID))},
	})
	if apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		return nil // the namespace controller deletes the pod
	}
	return apicall.Ignore(err, IsGone)
}

// IsGone reports whether err means that a pod was deleted or replaced. Use it only for requests
// with a UID precondition, where a Conflict error means that the pod was replaced.
func IsGone(err error) bool { return apierrors.IsNotFound(err) || apierrors.IsConflict(err) }

// forbidden reports whether a PodDisruptionBudget currently blocks the eviction of p.
func (d *Drain) forbidden(ctx context.Context, p corev1.Pod) (bool, error) {
	return apicall.Fetch(ctx, "checking whether "+PodName(p)+" can be evicted", func(ctx context.Context) (bool, error) {
		err := d.evict(ctx, p, metav1.DryRunAll)
		return apierrors.IsTooManyRequests(err), apicall.Ignore(err, apierrors.IsTooManyRequests)
	})
}

// blocked returns the pods that cannot be evicted now.
func (d *Drain) blocked(ctx context.Context) ([]corev1.Pod, error) {
	pods, err := d.pods(ctx)
	if err != nil {
		return nil, err
	}
	var blocked []corev1.Pod
	for _, p := range pods {
		forbidden, err := d.forbidden(ctx, p)
		if err != nil {
			return blocked, err
		}
		if forbidden {
			blocked = append(blocked, p)
		}
	}
	return blocked, nil
}

// AwaitBudgets waits until no PodDisruptionBudget blocks the drain.
func (d *Drain) AwaitBudgets(ctx context.Context, step status.Step) error {
	if len(d.Nodes()) == 1 {
		step.Note("%s is the only node: the API and all workloads will be unavailable until it is back", d.Node.Name)
		return nil
	}
	if d.Node.IsControlPlane() && len(d.ControlPlanes()) == 1 {
		step.Note("%s is the only control plane: the API will be unavailable until it is back", d.Node.Name)
	}

	var blocked []corev1.Pod
	for {
		found, err := d.blocked(ctx)
		switch {
		case err == nil && len(found) == 0:
			return nil
		case err == nil:
			blocked = found
			step.Detail("waiting for the PodDisruptionBudget of " + PodName(blocked[0]))
			if err := d.checkStuck(ctx, blocked); err != nil {
				return err
			}
		case apicall.Permanent(err) != nil:
			return err
		}
		if !wait.For(ctx, pollEvery) {
			timedOut := d.undrainable(errors.Join(context.Cause(ctx), err), xslices.Map(blocked, PodName))
			return cmp.Or(d.checkStuck(ctx, blocked), timedOut)
		}
	}
}

// pods returns the node's pods that a drain evicts.
func (d *Drain) pods(ctx context.Context) ([]corev1.Pod, error) {
	pods, err := PodsOn(ctx, d.Client, d.Node.Name)
	return slices.DeleteFunc(pods, func(p corev1.Pod) bool { return !Evicts(&p) }), err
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

// Evicts reports whether a drain evicts p. A drain skips finished pods. It also skips static and
// DaemonSet pods, because they are tied to the node.
func Evicts(p *corev1.Pod) bool {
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
