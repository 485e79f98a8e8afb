package addon

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Simulate adds simulated nodes to a cluster and waits until all of them are schedulable. The
// cluster must have the kwok add-on.
func Simulate(ctx context.Context, client kubernetes.Interface, v addonspec.Values, count int, reporter status.Reporter) (err error) {
	step := reporter.Step("Creating simulated nodes", 0)
	defer func() { step.End(err) }()
	owner, err := ownerOfSimulated(ctx, client)
	if err != nil {
		return err
	}
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(parallelCreates)
	for i := 1; i <= count && groupCtx.Err() == nil; i++ {
		node := v.SimulatedNode(i)
		node.OwnerReferences = []metav1.OwnerReference{owner}
		group.Go(func() error { return register(groupCtx, client, node) })
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return waitSimulated(ctx, client, count, step)
}

// parallelCreates limits concurrent Node creations, to protect the API server. The client's rate
// limit is not used for this, because it is tuned for polling.
const parallelCreates = 4

// ownerOfSimulated returns the owner reference for simulated nodes. The owner is an object of the
// kwok add-on, so uninstalling the add-on garbage-collects the nodes.
func ownerOfSimulated(ctx context.Context, client kubernetes.Interface) (owner metav1.OwnerReference, err error) {
	err = apicall.Persist(ctx, "getting the kwok-controller ClusterRole", func(ctx context.Context) error {
		role, err := client.RbacV1().ClusterRoles().Get(ctx, "kwok-controller", metav1.GetOptions{})
		if err == nil {
			owner = *metav1.NewControllerRef(role, rbacv1.SchemeGroupVersion.WithKind("ClusterRole"))
		}
		return err
	})
	return owner, err
}

func register(ctx context.Context, client kubernetes.Interface, node *corev1.Node) error {
	return apicall.Persist(ctx, "creating node "+node.Name, func(ctx context.Context) error {
		err := client.CoreV1().RESTClient().Post().Resource("nodes").Throttle(nil).Body(node).Do(ctx).Error()
		return apicall.Ignore(err, apierrors.IsAlreadyExists) // created by an earlier attempt whose response was lost
	})
}

func waitSimulated(ctx context.Context, client kubernetes.Interface, count int, step status.Step) error {
	for ready := 0; ; {
		err := apicall.Persist(ctx, "listing simulated nodes", func(ctx context.Context) error {
			list, err := client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: nodespec.SimulatedNodes, ResourceVersion: "0"})
			if err == nil {
				ready = len(slices.DeleteFunc(list.Items, func(n corev1.Node) bool { return readiness.NodeNotReady(&n) != "" }))
			}
			return err
		})
		if ready >= count || err != nil && ctx.Err() == nil {
			return err
		}
		state := fmt.Sprintf("%d of %d are Ready", ready, count)
		step.Detail(state)
		if !wait.For(ctx, waitPoll+time.Duration(count)*time.Millisecond) { // poll large lists less often, since they slow down the API server
			return fmt.Errorf("waiting for simulated nodes (%s): %w", state, context.Cause(ctx))
		}
	}
}
