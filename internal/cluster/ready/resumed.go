package ready

import (
	"context"
	"fmt"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/provider"
)

// electionSlack is how long a successor may take to acquire a Lease that has expired.
const electionSlack = 5 * time.Second

// ResumedLeaders is met once each leader of a paused cluster, also of the user's controllers, has renewed its
// Lease. If another replica has taken over, it waits for the Lease's duration, because the old leader exits only
// then. frozen is on the nodes' clock, and resumed on the host's.
func ResumedLeaders(c *cluster.Cluster, frozen, resumed time.Time) Condition {
	return Condition{Kind: KindLeader, Check: func(ctx context.Context) error {
		leases, err := HeldLeases(ctx, c, frozen)
		if err != nil {
			return err
		}

		onNodes := provider.NodeTime(ctx, c.Provider, resumed)
		for _, lease := range leases {
			duration := readiness.LeaseDuration(&lease)
			// A Lease may have a long duration and no successor.
			mayChange := duration > 0 && time.Since(resumed) < min(duration+electionSlack, SettleTime)
			takenOver := lease.Spec.AcquireTime != nil && lease.Spec.AcquireTime.After(onNodes)
			if mayChange && (takenOver || !hasLeader(ctx, c, &lease, resumed)) {
				return fmt.Errorf("the Lease %s/%s has no steady leader yet", lease.Namespace, lease.Name)
			}
		}
		return nil
	}}
}

// HeldLeases returns the Leases of the leaders that had not expired at a time on the nodes' clock.
func HeldLeases(ctx context.Context, c *cluster.Cluster, at time.Time) ([]coordinationv1.Lease, error) {
	opts := metav1.ListOptions{LabelSelector: "!apiserver.kubernetes.io/identity"}
	list, err := c.Client.CoordinationV1().Leases(metav1.NamespaceAll).List(ctx, opts)
	if err != nil {
		return nil, fmt.Errorf("listing Leases: %w", err)
	}
	return xslices.Filter(list.Items, func(lease coordinationv1.Lease) bool {
		return lease.Namespace != corev1.NamespaceNodeLease && readiness.IsHeld(&lease, at)
	}), nil
}
