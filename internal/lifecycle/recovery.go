package lifecycle

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/apicall"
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
	recoveryPoll    = 250 * time.Millisecond
)

func wasResumed(n *machine) bool { return isNode(n) && n.resumed }

func resumedCluster(l *operation) bool { return len(l.opt.Nodes) == 0 && some(wasResumed)(l) }

// AwaitRecovery waits for a running cluster whose kubelets have just restarted. As after a pause, its
// objects may look healthier than it is.
func AwaitRecovery(ctx context.Context, env *cluster.Env, name string, step status.Step) error {
	l, err := newOperation(ctx, env, Options{Verb: Start, Cluster: name})
	if err != nil {
		return err
	}
	if err := l.connect(ctx); err != nil {
		return err
	}
	l.batch = xslices.Filter(l.chosen, isNode)
	for _, n := range l.batch {
		n.since = time.Now()
		n.resumed = true
		n.result.Ready = true // so that it is checked
	}
	return thenTraffic((*operation).waitRecovered)(l, ctx, step)
}

// waitRecovered waits until the nodes, leaders and pods are back, and stay so. What does
// not recover causes only a warning, because it may have been failing before the pause.
func (l *operation) waitRecovered(ctx context.Context, step status.Step) error {
	first, _ := xslices.Find(l.batch, wasResumed)
	steady := noticeTime
	if frozenAt(l.batch).IsZero() { // the heartbeats were not renewed
		steady += monitorPeriod
	}
	healthySince := time.Now()
	for deadline := time.Now().Add(workloadsTimeout); ; {
		why := recoveryCheck{l}.unrecovered(ctx, first.since)
		switch {
		case why == "" && time.Since(healthySince) >= steady:
			return nil
		case why != "" && time.Now().After(deadline):
			step.Note("warning: the cluster is running, but has not recovered: %s", why)
			return status.Skip("some pods are not ready")
		case why != "":
			healthySince = time.Now()
			step.Detail(why)
		}
		if !wait.For(ctx, recoveryPoll) {
			return fmt.Errorf("%w: %s", context.Cause(ctx), cmp.Or(why, "the cluster has just resumed"))
		}
	}
}

// recoveryCheck looks for the effects of a pause.
type recoveryCheck struct{ op *operation }

// unrecovered describes something that has not recovered since the cluster resumed, or returns "".
func (c recoveryCheck) unrecovered(ctx context.Context, resumed time.Time) string {
	for _, check := range []func(context.Context, time.Time) (string, error){c.unreadyNode, c.absentLeader, c.unreadyPod} {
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

func (c recoveryCheck) unreadyNode(ctx context.Context, _ time.Time) (string, error) {
	nodes, leases, err := c.op.listNodes(ctx)
	if err != nil {
		return "", err
	}
	for _, n := range xslices.Filter(c.op.batch, func(n *machine) bool { return n.result.Ready }) {
		if why := c.op.whyNot(ctx, n, nodes[n.Name], leases[n.Name]); why != "" {
			return n.Name + ": " + why, nil
		}
	}
	return "", nil
}

// absentLeader waits until each leader has renewed its Lease. If another replica has taken over, it
// waits for the Lease's duration, because the old leader exits only then.
func (c recoveryCheck) absentLeader(ctx context.Context, resumed time.Time) (string, error) {
	elections, err := electionsAt(ctx, c.op.client, frozenAt(c.op.batch))
	onNodes := provider.NodeTime(ctx, c.op.env.Provider, resumed)
	for _, lease := range elections {
		takenOver := lease.Spec.AcquireTime != nil && lease.Spec.AcquireTime.After(onNodes)
		mayChange := time.Since(resumed) < min(durationOf(&lease)+monitorPeriod, maxElectionTime)
		if mayChange && durationOf(&lease) > 0 && (takenOver || !renewedSince(&lease, onNodes)) {
			return "Lease " + lease.Namespace + "/" + lease.Name + ": no steady leader yet", nil
		}
	}
	return "", err
}

// unreadyPod describes a pod that has become unready.
func (c recoveryCheck) unreadyPod(ctx context.Context, resumed time.Time) (string, error) {
	pods, err := c.op.client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: "status.phase=Running"})
	if err != nil {
		return "", err
	}
	resumed = provider.NodeTime(ctx, c.op.env.Provider, resumed)
	for _, pod := range xslices.Filter(pods.Items, func(pod corev1.Pod) bool { return pod.DeletionTimestamp == nil }) {
		if slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return turnedUnready(c, resumed) }) {
			return pod.Namespace + "/" + pod.Name + ": " + apicall.PodState(&pod), nil
		}
	}
	return "", nil
}

func turnedUnready(c corev1.PodCondition, since time.Time) bool {
	return c.Type == corev1.PodReady && c.Status != corev1.ConditionTrue && !c.LastTransitionTime.Time.Before(since.Truncate(time.Second))
}
