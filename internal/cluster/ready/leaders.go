package ready

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/provider"
)

// leaders returns a condition for each component: that each Lease it competes for was renewed after since.
func leaders(c *cluster.Cluster, since time.Time) []Condition {
	configured := &configuredElections{nodes: xslices.Filter(c.ControlPlanes(), cluster.Node.IsRunning)}
	return xslices.Map(Elected, func(component string) Condition {
		return Condition{Kind: KindLeader, Subject: component, Check: func(ctx context.Context) error {
			elections, err := configured.read(ctx)
			if err != nil {
				return err
			}
			for _, e := range elections {
				if e.component == component {
					err = errors.Join(err, checkLeader(ctx, c, e, since))
				}
			}
			return err
		}}
	})
}

// configuredElections reads the manifests once for all components.
type configuredElections struct {
	nodes []cluster.Node

	mu        sync.Mutex
	isRead    bool
	elections []election
}

func (c *configuredElections) read(ctx context.Context) ([]election, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isRead {
		return c.elections, nil
	}
	byNode, err := xslices.Collect(ctx, c.nodes, electionsOn)
	c.elections = xslices.Distinct(slices.Concat(byNode...))
	c.isRead = err == nil
	return c.elections, err
}

func checkLeader(ctx context.Context, c *cluster.Cluster, e election, since time.Time) error {
	lease, err := c.Client.CoordinationV1().Leases(e.Namespace).Get(ctx, e.Name, metav1.GetOptions{})
	if err != nil {
		return fmt.Errorf("%s has no leader: %w", e.component, err)
	}
	if !hasLeader(ctx, c, lease, since) {
		return fmt.Errorf("%s has no leader: nothing renews the Lease %s/%s", e.component, e.Namespace, e.Name)
	}
	return nil
}

// hasLeader reports whether a Lease has a holder that has renewed it after since, which is on the host's clock.
func hasLeader(ctx context.Context, c *cluster.Cluster, lease *coordinationv1.Lease, since time.Time) bool {
	ahead := provider.ClockAhead(ctx, c.Provider)
	return readiness.IsHeld(lease, time.Now().Add(ahead)) && readiness.RenewedSince(lease, since.Add(ahead))
}

// ReleaseLeases lets others take over at once from the components that kluster has stopped on a node. They
// would wait 15 seconds. began is when the stop began, on the host's clock, so a later holder is not affected.
// Errors are ignored, because a Lease expires anyway.
func ReleaseLeases(ctx context.Context, c *cluster.Cluster, n cluster.Node, began time.Time, components ...string) {
	if !n.IsControlPlane() || !slices.ContainsFunc(components, func(name string) bool { return slices.Contains(Elected, name) }) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, apicall.RequestTimeout)
	defer cancel()

	began = provider.NodeTime(ctx, c.Provider, began)
	elections, _ := electionsOn(ctx, n)
	for _, e := range xslices.Filter(elections, func(e election) bool { return slices.Contains(components, e.component) }) {
		leases := c.Client.CoordinationV1().Leases(e.Namespace)
		lease, err := leases.Get(ctx, e.Name, metav1.GetOptions{})
		if err != nil || !isHeldFrom(lease, n.Name, began) {
			continue
		}
		lease.Spec.HolderIdentity = new("")
		_, _ = leases.Update(ctx, lease, metav1.UpdateOptions{}) // conflicts if the Lease has changed meanwhile
	}
}

// isHeldFrom reports whether a process on a node has held a Lease since before the given time.
func isHeldFrom(lease *coordinationv1.Lease, node string, before time.Time) bool {
	host, _, _ := strings.Cut(ptr.Deref(lease.Spec.HolderIdentity, ""), "_")
	return host == node && lease.Spec.AcquireTime != nil && lease.Spec.AcquireTime.Time.Before(before)
}
