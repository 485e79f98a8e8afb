// Package drain cordons and drains a node before a change, and returns it to service afterwards.
package drain

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/kube/apicall"
)

// Drain takes a node out of service for an upgrade, a container runtime swap or its removal.
type Drain struct {
	*cluster.Cluster
	Node cluster.Node
	// Force allows evicting pods that have no controller.
	Force bool
	// Work is the reason for the drain, such as "upgrade". Cordon saves it in an annotation.
	Work string
	// StopsContainers is true if the caller calls StopContainers after Evict.
	StopsContainers bool
	// IsBroken, if set, reports whether the workload of one of the pods has replicas that will not
	// become ready. A drain then stops waiting for the pods' budgets.
	IsBroken func(context.Context, []corev1.Pod) bool

	// Drained is true once Evict has evicted the pods.
	Drained bool
	// HalfChanged is true if a failed rollback, or a killed upgrade of an earlier release, has left the node out of service.
	HalfChanged bool
}

// cordonedFor is the annotation that records why kluster cordoned a node, such as "upgrade". After
// a crash, the next run uses it to distinguish a leftover cordon from one that the user set.
const cordonedFor = "kluster.dev/cordoned-for"

// Cordon marks the node unschedulable, unless the user has done that or it has no Node object.
func (d *Drain) Cordon(ctx context.Context) error {
	n, err := d.NodeObject(ctx, d.Node.Name)
	if err != nil || n.Spec.Unschedulable && n.Annotations[cordonedFor] == "" {
		return apicall.Ignore(err, apierrors.IsNotFound)
	}
	return apicall.Ignore(d.setCordon(ctx, true, d.Work), apierrors.IsNotFound)
}

// Uncordon undoes Cordon, also that of a killed run of the same command.
func (d *Drain) Uncordon(ctx context.Context) error {
	if left, err := d.Left(ctx); !left {
		return apicall.Ignore(err, apierrors.IsNotFound)
	}
	return d.setCordon(ctx, nil, nil)
}

func (d *Drain) setCordon(ctx context.Context, cordon, mark any) error {
	return d.PatchNode(ctx, d.Node.Name, map[string]any{
		"spec":     map[string]any{"unschedulable": cordon},
		"metadata": map[string]any{"annotations": map[string]any{cordonedFor: mark}},
	})
}

// Left reports whether this command, or a killed run of it, has cordoned the node.
func (d *Drain) Left(ctx context.Context) (bool, error) {
	n, err := d.NodeObject(ctx, d.Node.Name)
	return err == nil && n.Annotations[cordonedFor] == d.Work, err
}

// Await waits until the node is back, and for a control plane's API server.
func (d *Drain) Await(ctx context.Context, step status.Step, want ready.Expectation) error {
	if err := ready.Await(ctx, step, ready.Node(d.Cluster, d.Node, want)); err != nil {
		return err
	}
	if !d.Node.IsControlPlane() {
		return nil
	}
	return ready.Await(ctx, step, ready.APIServer(d.Node))
}
