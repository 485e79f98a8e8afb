package drain

import (
	"context"
	"errors"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/provider"
)

// RefuseDrain returns an error if the node's pods cannot be evicted.
func (d *Drain) RefuseDrain(ctx context.Context) error {
	return steps.InOrder(ctx, d.LosesPods, d.checkBudgets)
}

// CheckReady checks that the node is running and Ready.
func (d *Drain) CheckReady(ctx context.Context) error {
	if d.Node.State != provider.StateRunning {
		return cluster.PreconditionError(fmt.Errorf("the node is %s", d.Node.State), "start the node first; to see which nodes are running, run: kluster get nodes")
	}
	if _, err := d.NodeObject(ctx, d.Node.Name); err != nil { // it outlasts an API that is restarting
		return err
	}
	if problems := ready.Check(ctx, ready.Node(d.Cluster, d.Node, ready.Expectation{})); len(problems) > 0 {
		return cluster.PreconditionError(fmt.Errorf("the node is not Ready: %s", problems),
			"check the kubelet's log: kluster logs %s --cluster %s", d.Node.Name, d.Name)
	}
	return nil
}

// IsHAControlPlane reports whether the node is one of several control planes.
func (d *Drain) IsHAControlPlane() bool {
	return d.Node.IsControlPlane() && len(d.ControlPlanes()) > 1
}

// CanDrain is false if the node is stopped or its kubelet is not responding, so that pods would never terminate.
func (d *Drain) CanDrain(ctx context.Context) bool {
	if !d.Node.IsRunning() {
		return false
	}
	n, err := d.NodeObject(ctx, d.Node.Name)
	return err == nil && kubeletReports(n)
}

// ErrWouldBeLost means that an operation would discard pods or volumes, and so requires --force.
var ErrWouldBeLost = errors.New("would be lost")

// LosesPods returns an error if a drain would evict pods that no controller recreates, unless Force
// is set.
func (d *Drain) LosesPods(ctx context.Context) error {
	if d.Force {
		return nil
	}
	pods, err := d.pods(ctx)
	if err != nil {
		return err
	}
	var lost []string
	for _, p := range pods {
		if metav1.GetControllerOf(&p) == nil && !d.isBeingDeleted(ctx, p) {
			lost = append(lost, PodName(p))
		}
	}
	if len(lost) == 0 {
		return nil
	}
	return cluster.PreconditionError(fmt.Errorf("pods without a controller %w: %s", ErrWouldBeLost, strings.Join(lost, ", ")),
		"delete the pods first, or use --force to delete them")
}

// isBeingDeleted reports whether the user has deleted a pod or its namespace.
func (d *Drain) isBeingDeleted(ctx context.Context, p corev1.Pod) bool {
	if p.DeletionTimestamp != nil {
		return true
	}
	namespace, err := d.Client.CoreV1().Namespaces().Get(ctx, p.Namespace, metav1.GetOptions{})
	return err == nil && namespace.DeletionTimestamp != nil
}

// checkBudgets checks that no PodDisruptionBudget blocks the drain permanently.
func (d *Drain) checkBudgets(ctx context.Context) error {
	pods, err := d.pods(ctx)
	if err != nil {
		return err
	}
	for _, p := range pods {
		forbidden, err := d.forbidden(ctx, p)
		if err != nil {
			return err
		}
		if !forbidden {
			continue
		}
		budget, err := d.strictBudget(ctx, p)
		if err != nil {
			return err
		}
		if budget != "" {
			return d.undrainable(fmt.Errorf("PodDisruptionBudget %s never allows an eviction", budget), []string{PodName(p)})
		}
	}
	return nil
}

// strictBudget returns the name of a PodDisruptionBudget that blocks the eviction of p even when
// all of the budget's pods are healthy. It returns "" if there is no such budget.
func (d *Drain) strictBudget(ctx context.Context, p corev1.Pod) (string, error) {
	list, err := apicall.Fetch(ctx, "listing PodDisruptionBudgets", func(ctx context.Context) (*policyv1.PodDisruptionBudgetList, error) {
		return d.Client.PolicyV1().PodDisruptionBudgets(p.Namespace).List(ctx, metav1.ListOptions{})
	})
	if err != nil {
		return "", err
	}
	for _, b := range list.Items {
		selector, err := metav1.LabelSelectorAsSelector(b.Spec.Selector)
		strict := b.Status.ExpectedPods > 0 && b.Status.DesiredHealthy >= b.Status.ExpectedPods
		if err == nil && strict && selector.Matches(labels.Set(p.Labels)) {
			return b.Namespace + "/" + b.Name, nil
		}
	}
	return "", nil
}

func (d *Drain) undrainable(err error, pods []string) error {
	return cluster.PreconditionError(fmt.Errorf("pods cannot be evicted: %s: %w", strings.Join(pods, ", "), err),
		"add replicas or relax the budget; to list budgets, run: kluster kubectl -- get pdb --all-namespaces")
}

func kubeletReports(n *corev1.Node) bool {
	state := readiness.NodeCondition(n).Status
	return state == corev1.ConditionTrue || state == corev1.ConditionFalse
}
