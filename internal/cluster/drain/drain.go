// Package drain cordons and drains a node before a change, and returns it to service afterwards.
package drain

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/provider"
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

// Await waits until the kubelet has reported Ready after the given start time, with the expected
// NodeInfo. The differs callback checks the NodeInfo: it describes a mismatch, or returns "". On a
// control plane node, Await also waits for the API server.
func (d *Drain) Await(ctx context.Context, step status.Step, started time.Time, differs func(corev1.NodeSystemInfo) string) error {
	why := "no response from the API server yet"
	err := apicall.Until(ctx, func(ctx context.Context) bool {
		n, err := d.Client.CoreV1().Nodes().Get(ctx, d.Node.Name, metav1.GetOptions{})
		if err != nil {
			return false // the API server may be restarting
		}
		if why = differs(n.Status.NodeInfo); why == "" {
			why = notReadySince(n, provider.NodeTime(ctx, d.Provider, started))
		}
		step.Detail(why)
		return why == ""
	}, nil)
	if err != nil {
		return fmt.Errorf("%w: %s", err, why)
	}
	if !d.Node.IsControlPlane() {
		return nil
	}
	step.Detail("API server")
	return apiservers.WaitOwnAPI(ctx, d.Node, nil)
}

// notReadySince returns the reason why a node is not Ready, or "" if it is Ready. It ignores
// heartbeats from before the given time.
func notReadySince(n *corev1.Node, since time.Time) string {
	for _, c := range n.Status.Conditions {
		if c.Type == corev1.NodeReady && c.LastHeartbeatTime.Time.Before(since.Truncate(time.Second)) {
			return "no heartbeat from the kubelet yet"
		}
	}
	return apicall.NotReady(n)
}
