package lifecycle

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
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
	recoveryTimeout = time.Minute
	recoveryPoll    = 250 * time.Millisecond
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
	}
	return l.waitRecovered(ctx, step)
}

// waitRecovered waits until the nodes and leaders are back, and stay so. What does
// not recover causes only a warning, because it may have been failing before the pause.
func (l *operation) waitRecovered(ctx context.Context, step status.Step) error {
	first, _ := xslices.Find(l.batch, wasResumed)
	steady := noticeTime
	if frozenAt(l.batch).IsZero() { // the heartbeats were not renewed
		steady += monitorPeriod
	}
	healthySince := time.Now()
	for deadline := time.Now().Add(recoveryTimeout); ; {
		why := l.unrecovered(ctx, first.since)
		switch {
		case why == "" && time.Since(healthySince) >= steady:
			return nil
		case why != "" && time.Now().After(deadline):
			step.Note("warning: the cluster is running, but has not recovered: %s", why)
			return status.Skip("it has not recovered")
		case why != "":
			healthySince = time.Now()
			step.Detail(why)
		}
		if !wait.For(ctx, recoveryPoll) {
			return fmt.Errorf("%w: %s", context.Cause(ctx), cmp.Or(why, "the cluster has just resumed"))
		}
	}
}

// unrecovered describes something that has not recovered since the cluster resumed, or returns "".
func (l *operation) unrecovered(ctx context.Context, resumed time.Time) string {
	for _, check := range []func(context.Context, time.Time) (string, error){l.unreadyNode, l.absentLeader} {
		why, err := check(ctx, resumed)
		if err != nil {
			return "the API is not responding: " + err.Error()
		}
		if why != "" {
			return why
		}
	}
	return ""
}

func (l *operation) unreadyNode(ctx context.Context, _ time.Time) (string, error) {
	nodes, leases, err := l.listNodes(ctx)
	if err != nil {
		return "", err
	}
	for _, n := range xslices.Filter(l.batch, func(n *machine) bool { return isNode(n) && isUp(n) && !n.leaving }) {
		if why := l.whyNot(ctx, n, nodes[n.Name], leases[n.Name]); why != "" {
			return n.Name + ": " + why, nil
		}
	}
	return "", nil
}

// absentLeader waits until each leader has renewed its Lease. If another replica has taken over, it
// waits for the Lease's duration, because the old leader exits only then.
func (l *operation) absentLeader(ctx context.Context, resumed time.Time) (string, error) {
	elections, err := electionsAt(ctx, l.cluster.Client, frozenAt(l.batch))
	onNodes := provider.NodeTime(ctx, l.env.Provider, resumed)
	for _, lease := range elections {
		takenOver := lease.Spec.AcquireTime != nil && lease.Spec.AcquireTime.After(onNodes)
		mayChange := time.Since(resumed) < min(durationOf(&lease)+monitorPeriod, maxElectionTime)
		if mayChange && durationOf(&lease) > 0 && (takenOver || !renewedSince(&lease, onNodes)) {
			return "Lease " + lease.Namespace + "/" + lease.Name + ": no steady leader yet", nil
		}
	}
	return "", err
}
