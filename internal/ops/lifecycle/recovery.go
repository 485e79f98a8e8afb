package lifecycle

import (
	"context"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/ops/change"
)

// This file waits for a resumed cluster. At first its objects look as healthy as before the pause,
// and only then do its processes notice the time that has passed.

const (
	// noticeTime is how long a resumed kubelet or leader needs to report that it is in trouble.
	noticeTime = time.Second
	// monitorPeriod is how often the node controller checks the heartbeats.
	monitorPeriod = 5 * time.Second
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
	leaders := ready.ResumedLeaders(l.cluster.Cluster, frozenAt(l.batch), first.since)
	conditions := append(xslices.Map(resumed, l.nodeCondition), leaders)
	return ready.Await(ctx, step, ready.Steady(ready.KindLeader, steady, conditions...))
}
