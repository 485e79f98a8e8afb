package change

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/provider"
)

// waitReady returns when the machines whose turn it is are what they were before: each
// node has said since that it is Ready, and the API servers of control planes serve, which
// they do only when etcd has a quorum.
func (l *lifecycle) waitReady(ctx context.Context, step status.Step) error {
	if err := l.reaches(ctx); err != nil {
		return err
	}
	if err := l.findUnfinished(ctx); err != nil {
		return err
	}
	var why []string
	err := l.until(ctx, func(ctx context.Context) bool {
		why = l.unready(ctx)
		step.Detail(strings.Join(why, "; "))
		return len(why) == 0
	})
	if err != nil {
		return fmt.Errorf("waiting for nodes (%s): %w", strings.Join(why, "; "), err)
	}
	step.Detail("API servers")
	for _, n := range l.turn {
		if !isControlPlaneMachine(n) {
			continue
		}
		var last error
		err := l.until(ctx, func(ctx context.Context) bool {
			last = l.m.OwnAPIServes(ctx, n.Node)
			return last == nil
		})
		if err != nil {
			return fmt.Errorf("waiting for the API server of %s (%w): %w", n.Name, last, err)
		}
		n.life.Seconds = time.Since(n.began).Seconds()
	}
	return nil
}

func isControlPlaneMachine(n *machine) bool { return cluster.IsControlPlane(n.Node) && !n.leaving }

// findUnfinished keeps the wait from timing out on what a killed command left.
func (l *lifecycle) findUnfinished(ctx context.Context) error {
	_ = l.each(isNode, func(n *machine) error {
		work, _ := l.m.unfinished(ctx, n.Node) // an unreadable node is waited for
		if n.leaving = work == cluster.AddWork.Name || work == cluster.RemoveWork.Name; n.leaving {
			l.m.Reporter.Note("not waiting for %s, whose %q did not finish; remove it with: kluster node remove %[1]s", n.Name, "node "+work)
		}
		return nil
	})
	if l.opt.Verb != Start && l.opt.Verb != Resume {
		return nil
	}
	var settled []provider.Node // a node that boots undoes a swap by itself
	for _, n := range l.machines {
		if n.since.IsZero() || n.resumed {
			settled = append(settled, n.Node)
		}
	}
	return l.m.finishSwaps(ctx, l.opt.Cluster, settled)
}

// reaches makes the client that the wait asks. It goes through the load balancer.
func (l *lifecycle) reaches(ctx context.Context) (err error) {
	i := slices.IndexFunc(l.machines, func(n *machine) bool { return cluster.IsLoadBalancer(n.Node) })
	if i >= 0 && !isUp(l.machines[i]) {
		lb := l.machines[i]
		return cluster.UnfitError(fmt.Errorf("nodes cannot be waited for while the load balancer %s is %s", lb.Name, lb.State), "kluster node start %s", lb.Name)
	}
	if l.client == nil {
		l.client, _, err = l.m.ClientsOf(ctx, l.opt.Cluster)
	}
	return err
}

// until polls until so is true or ctx ends. It fails early if the machines are gone or stay down.
func (l *lifecycle) until(ctx context.Context, so func(context.Context) bool) error {
	return cluster.Until(ctx, so, func(ctx context.Context) error {
		now, err := l.m.Provider.Nodes(ctx, provider.Selector{nodespec.LabelCluster: l.opt.Cluster})
		if err != nil {
			return nil //nolint:nilerr // the next poll asks again
		}
		for _, n := range l.machines {
			i := slices.IndexFunc(now, func(other provider.Node) bool { return other.ID == n.ID })
			if i < 0 && cluster.IsLoadBalancer(n.Node) {
				return fmt.Errorf("cluster %q was deleted meanwhile", l.opt.Cluster)
			}
			if i >= 0 && now[i].State == provider.StateStopped && isUp(n) && !n.leaving && slices.Contains(l.turn, n) {
				if err := l.exited(ctx, n, now[i]); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// downPolls is how often a machine may be seen stopped: the engine restarts one that exits.
const downPolls = 5

// exited handles a machine that has stopped during the wait. One that was running when start began
// was still shutting down from an interrupted stop, and is started now.
func (l *lifecycle) exited(ctx context.Context, n *machine, now provider.Node) error {
	if l.opt.Verb == Start && n.since.IsZero() {
		n.since, n.life.Changed, n.life.Ready = time.Now(), true, false
		return l.m.Provider.StartNode(ctx, n.ID)
	}
	if n.downs++; n.downs < downPolls {
		return nil
	}
	return l.m.ExitedError(ctx, now)
}

// unready says what is not yet as it shall be.
func (l *lifecycle) unready(ctx context.Context) []string {
	nodes, leases, err := l.heard(ctx)
	if err != nil {
		return []string{"the API does not answer: " + err.Error()}
	}
	var out []string
	for _, n := range l.turn {
		if !isNode(n) || n.leaving || n.life.Ready || !isUp(n) {
			continue
		}
		if why := l.whyNot(ctx, n, nodes[n.Name], leases[n.Name]); why != "" {
			out = append(out, n.Name+": "+why)
			continue
		}
		n.life.Ready, n.life.Seconds = true, time.Since(n.began).Seconds()
	}
	return out
}

// heard gives what the API knows of nodes, by name.
func (l *lifecycle) heard(ctx context.Context) (map[string]*corev1.Node, map[string]*coordinationv1.Lease, error) {
	list, err := l.client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: nodespec.RealNodes})
	if err != nil {
		return nil, nil, err
	}
	renewed, err := l.client.CoordinationV1().Leases(corev1.NamespaceNodeLease).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, nil, err
	}
	nodes, leases := map[string]*corev1.Node{}, map[string]*coordinationv1.Lease{}
	for i := range list.Items {
		nodes[list.Items[i].Name] = &list.Items[i]
	}
	for i := range renewed.Items {
		leases[renewed.Items[i].Name] = &renewed.Items[i]
	}
	return nodes, leases, nil
}

// whyNot says why a node is not yet back; "" if it is.
func (l *lifecycle) whyNot(ctx context.Context, m *machine, n *corev1.Node, lease *coordinationv1.Lease) string {
	switch {
	case n == nil:
		return "it is not registered"
	case m.resumed && !renewedSince(lease, m.since), !m.resumed && !reportedSince(n, m.since):
		return "nothing was heard of its kubelet"
	}
	why := cluster.NotReady(n)
	if strings.Contains(why, "NetworkPluginNotReady") && l.hasNoPodNetwork(ctx, m) {
		return "" // which is not kluster's to start
	}
	return why
}

// reportedSince reports whether a kubelet has told of its node since it was started. Times of
// a node's status are whole seconds, and no kubelet starts in less.
func reportedSince(n *corev1.Node, since time.Time) bool {
	for _, c := range n.Status.Conditions {
		if c.Type == corev1.NodeReady {
			return c.LastHeartbeatTime.Time.Truncate(time.Second).After(since.Truncate(time.Second))
		}
	}
	return false
}

// renewedSince reports whether a kubelet that goes on has been heard of. It tells of its
// node's status only every few minutes, when that has not changed.
func renewedSince(lease *coordinationv1.Lease, since time.Time) bool {
	return lease != nil && lease.Spec.RenewTime != nil && lease.Spec.RenewTime.After(since)
}

// hasNoPodNetwork reports whether the node was made without one: then it is Ready only if
// its user has brought one.
func (l *lifecycle) hasNoPodNetwork(ctx context.Context, n *machine) bool {
	nodeConf, err := l.m.NodeConf(ctx, n.Node)
	return err == nil && nodeConf.CNI == nodespec.NoNetwork
}
