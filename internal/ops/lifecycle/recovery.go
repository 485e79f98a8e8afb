package lifecycle

import (
	"context"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/provider"
)

// This file waits for a resumed cluster. At first its objects look as healthy as before the pause,
// and only then do its processes notice the time that has passed.

const (
	// noticeTime is how long a resumed kubelet or leader needs to report that it is in trouble.
	noticeTime = time.Second
	// monitorPeriod is how often the node controller checks the heartbeats.
	monitorPeriod = 5 * time.Second
	// maxElectionTime limits the wait for a Lease, which may have a long duration and no successor.
	maxElectionTime = 30 * time.Second
)

func wasResumed(n *machine) bool { return isNode(n) && n.resumed }

func resumedCluster(l *operation) bool { return len(l.opt.Nodes) == 0 && some(wasResumed)(l) }

// AwaitKubelets waits for the nodes and leaders of a running cluster whose kubelets have just restarted.
func AwaitKubelets(ctx context.Context, c *change.Change, step status.Step) error {
	l, err := newOperation(ctx, c, Options{Cluster: c.Name})
	if err != nil {
		return err
	}
	if err := l.connect(ctx); err != nil {
		return err
	}
	l.batch = xslices.Filter(l.chosen, isNode)
	for _, n := range l.batch {
		n.since, n.resumed = time.Now(), true
		n.leaving = c.WasUnready(n.Name)
	}
	return l.waitRecovered(ctx, step)
}

// waitRecovered waits until the nodes and leaders are back, and stay so.
func (l *operation) waitRecovered(ctx context.Context, step status.Step) error {
	steady := noticeTime
	if frozenAt(l.batch).IsZero() { // the heartbeats were not renewed
		steady += monitorPeriod
	}

	resumed := xslices.Filter(l.batch, func(n *machine) bool { return wasResumed(n) && !n.leaving })
	first, _ := xslices.Find(l.batch, wasResumed)
	conditions := append(xslices.Map(resumed, l.nodeCondition), ready.Condition{
		Kind: ready.KindLeader, Check: func(ctx context.Context) error { return l.checkElections(ctx, first.since) },
	})
	return ready.Await(ctx, step, ready.Steady(ready.KindLeader, steady, conditions...))
}

// checkElections fails until each leader, also of the user's controllers, has renewed its Lease. If another
// replica has taken over, it waits for the Lease's duration, because the old leader exits only then.
func (l *operation) checkElections(ctx context.Context, resumed time.Time) error {
	elections, err := electionsAt(ctx, l.cluster.Client, frozenAt(l.batch))
	onNodes := provider.NodeTime(ctx, l.env.Provider, resumed)
	for _, lease := range elections {
		duration := readiness.LeaseDuration(&lease)
		takenOver := lease.Spec.AcquireTime != nil && lease.Spec.AcquireTime.After(onNodes)
		mayChange := duration > 0 && time.Since(resumed) < min(duration+monitorPeriod, maxElectionTime)
		if mayChange && (takenOver || !readiness.RenewedSince(&lease, onNodes)) {
			return fmt.Errorf("the Lease %s/%s has no steady leader yet", lease.Namespace, lease.Name)
		}
	}
	return err
}
