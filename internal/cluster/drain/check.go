package drain

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/provider"
)

// Refuse says why the node cannot be taken out of service, if it cannot. It changes nothing.
func (d *Node) Refuse(ctx context.Context) error {
	for _, forbids := range []func(*Node, context.Context) error{(*Node).isDown, (*Node).othersDown, (*Node).RefuseDrain} {
		if err := forbids(d, ctx); err != nil {
			return err
		}
	}
	return nil
}

// RefuseDrain says why the node's pods cannot be evicted, if they cannot.
func (d *Node) RefuseDrain(ctx context.Context) error {
	if err := d.LosesPods(ctx); err != nil {
		return err
	}
	return d.neverDrains(ctx)
}

// isDown checks that the node runs and is Ready.
func (d *Node) isDown(ctx context.Context) error {
	if d.Machine.State != provider.StateRunning {
		return cluster.UnfitError(fmt.Errorf("it is %s", d.Machine.State), "start it first; kluster get nodes shows what runs")
	}
	n, err := d.Object(ctx)
	if err != nil {
		return err
	}
	if why := cluster.NotReady(n); why != "" {
		return cluster.UnfitError(fmt.Errorf("it is not Ready: %s", why), "%s", d.ByHand)
	}
	return nil
}

// controlPlanes are those of the cluster.
func (d *Node) controlPlanes() []provider.Node {
	return slices.DeleteFunc(slices.Clone(d.Cluster), func(n provider.Node) bool { return !cluster.IsControlPlane(n) })
}

// othersDown checks that the cluster keeps a quorum without this control plane.
func (d *Node) othersDown(ctx context.Context) error {
	if !cluster.IsControlPlane(d.Machine) {
		return nil
	}
	for _, other := range d.controlPlanes() {
		if other.ID == d.Machine.ID {
			continue
		}
		if other.State != provider.StateRunning {
			return cluster.UnfitError(fmt.Errorf("control plane %s is %s, and etcd would lose another member", other.Name, other.State), "start it first")
		}
		n, err := d.objectOf(ctx, other.Name)
		if err != nil {
			return err
		}
		if why := cluster.NotReady(n); why != "" {
			return cluster.UnfitError(fmt.Errorf("control plane %s is not Ready (%s), and etcd would lose another member", other.Name, why), "see to it first")
		}
	}
	return nil
}

// LosesPods checks that whatever is evicted comes back.
func (d *Node) LosesPods(ctx context.Context) error {
	if d.Force {
		return nil
	}
	pods, err := d.pods(ctx)
	if err != nil {
		return err
	}
	var lost []string
	for _, p := range pods {
		if metav1.GetControllerOf(&p) == nil {
			lost = append(lost, PodName(p))
		}
	}
	if len(lost) == 0 {
		return nil
	}
	return &cluster.InputError{Err: failure.With(fmt.Errorf("pods without a controller would be lost: %s", strings.Join(lost, ", ")),
		failure.Hint("delete them yourself, or let them be deleted with --force"))}
}

// neverDrains checks that no disruption budget forbids for good what the drain does.
func (d *Node) neverDrains(ctx context.Context) error {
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
			return d.undrainable(fmt.Errorf("the PodDisruptionBudget %s never lets it go", budget), []string{PodName(p)})
		}
	}
	return nil
}

// strictBudget names a disruption budget of a pod that allows nothing even when all
// its pods are well, "" if there is none.
func (d *Node) strictBudget(ctx context.Context, p corev1.Pod) (string, error) {
	var list *policyv1.PodDisruptionBudgetList
	err := cluster.Persist(ctx, "listing disruption budgets", func(ctx context.Context) (err error) {
		list, err = d.Client.PolicyV1().PodDisruptionBudgets(p.Namespace).List(ctx, metav1.ListOptions{})
		return err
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

// undrainable is a drain that is not allowed.
func (d *Node) undrainable(err error, pods []string) error {
	return cluster.UnfitError(fmt.Errorf("pods cannot be evicted: %s: %w", strings.Join(pods, ", "), err),
		"see kluster kubectl -- get pdb --all-namespaces; more replicas or a looser budget let a pod go")
}
