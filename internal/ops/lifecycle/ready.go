package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// waitReady waits until each node in the batch has posted a new Ready status after starting. For
// control plane nodes, it also waits for the API server, which needs an etcd quorum to be ready.
func (l *operation) waitReady(ctx context.Context, step status.Step) error {
	if err := l.connect(ctx); err != nil {
		return err
	}
	l.findLeaving(ctx)
	l.noteStopped()
	if err := l.cluster.Recover(ctx); err != nil {
		return cmp.Or(l.checkMachines(ctx), err)
	}
	if l.skipFailed() {
		return nil
	}

	var why []string
	err := apicall.Until(ctx, func(ctx context.Context) bool {
		why = l.unready(ctx)
		step.Detail(strings.Join(why, "; "))
		return len(why) == 0
	}, l.checkMachines)
	if err != nil {
		return fmt.Errorf("%w: %s", err, strings.Join(why, "; "))
	}
	step.Detail("API servers")
	for _, n := range xslices.Filter(xslices.Filter(l.batch, isUp), isControlPlaneMachine) {
		if err := apiservers.WaitOwnAPI(ctx, n.Node, l.checkMachines); err != nil {
			return err
		}
		n.result.Seconds = time.Since(n.began).Seconds()
	}
	return l.awaitKubelets(ctx, step)
}

// awaitKubelets fails if a node in the batch says that it is Ready, but the API server cannot reach it.
func (l *operation) awaitKubelets(ctx context.Context, step status.Step) error {
	err := ready.AwaitKubelets(ctx, l.cluster.Cluster, step, namesOf(xslices.Filter(l.batch, func(n *machine) bool { return n.result.Ready })))
	if lost, isLost := errors.AsType[*ready.UnreachableError](err); isLost {
		return failure.With(err, failure.Hint("check that it is connected to the network %s, and restart it: kluster node restart %s", l.network, lost.Node))
	}
	return err
}

// skipFailed marks the nodes that a failed change has left out of service. It reports whether all nodes are.
func (l *operation) skipFailed() bool {
	nodes := xslices.Filter(l.batch, isNode)
	failed := xslices.Filter(nodes, func(n *machine) bool { return l.cluster.HasFailed(n.Name) })
	for _, n := range failed {
		n.leaving = true
		n.result.OutOfService = true
	}
	return len(failed) > 0 && len(failed) == len(nodes)
}

func isControlPlaneMachine(n *machine) bool { return n.IsControlPlane() && !n.leaving }

// findLeaving marks the half-added and half-removed nodes, which may never become Ready.
func (l *operation) findLeaving(ctx context.Context) {
	_ = l.each(isNode, func(n *machine) error {
		work, _ := clusterlock.Unfinished(ctx, n.Node) // on error, wait for the node as usual
		n.leaving = work == changespec.Add.Name || work == changespec.Remove.Name
		if n.leaving {
			l.env.Reporter.Note("not waiting for %s because an earlier %q did not finish; remove the node with: kluster node remove %[1]s", n.Name, "node "+work)
		}
		return nil
	})
}

// noteStopped names the nodes that stay down, because "kluster resume" starts none.
func (l *operation) noteStopped() {
	for _, n := range l.batch {
		if isNode(n) && isDown(n) && !n.leaving {
			l.env.Reporter.Note("warning: %s is %s; start it: kluster node start %[1]s", n.Name, n.State)
		}
	}
}

// connect creates the API client, which requires a running load balancer.
func (l *operation) connect(ctx context.Context) error {
	if lb, ok := xslices.Find(l.machines, func(n *machine) bool { return n.IsLoadBalancer() }); ok && !isUp(lb) {
		return cluster.PreconditionError(fmt.Errorf("cannot wait for nodes: the load balancer %s is %s", lb.Name, lb.State), "start it: kluster node start %s", lb.Name)
	}
	return steps.InOrder(ctx, l.cluster.Refresh, l.cluster.Connect)
}

// checkMachines fails the readiness wait if the cluster was deleted or a machine stays stopped.
func (l *operation) checkMachines(ctx context.Context) error {
	now, err := l.env.Select(ctx, provider.Selector{nodespec.LabelCluster: l.opt.Cluster})
	if err != nil {
		return nil //nolint:nilerr // the next poll asks again
	}
	for _, n := range l.machines {
		i := slices.IndexFunc(now, func(other cluster.Node) bool { return other.ID == n.ID })
		if i < 0 && n.IsLoadBalancer() {
			return fmt.Errorf("cluster %q was deleted during the wait", l.opt.Cluster)
		}
		if i >= 0 && now[i].State == provider.StateStopped && isUp(n) && !n.leaving && slices.Contains(l.batch, n) {
			if err := l.exited(ctx, n, now[i]); err != nil {
				return err
			}
		}
	}
	return nil
}

// downPolls is how many times a machine must be seen stopped before kluster gives up waiting for
// it. This gives the container engine time to restart the machine.
const downPolls = 5

// exited handles a machine that stops while kluster waits for it to be ready. If "kluster start"
// mistook it for running while it was shutting down, exited starts it now. Otherwise it returns an
// error once the machine has been down for downPolls polls.
func (l *operation) exited(ctx context.Context, n *machine, now cluster.Node) error {
	if l.opt.Verb == Start && n.since.IsZero() {
		n.since, n.result.Changed, n.result.Ready = time.Now(), true, false
		return l.env.Provider.StartNode(ctx, n.ID)
	}
	n.downs++
	if n.downs < downPolls {
		return nil
	}
	return now.ExitedError(ctx)
}

// unready returns a reason for each node in the batch that is not ready yet.
func (l *operation) unready(ctx context.Context) []string {
	nodes, leases, err := l.listNodes(ctx)
	if err != nil {
		return []string{"the API is not responding: " + err.Error()}
	}
	var out []string
	for _, n := range l.batch {
		if !isNode(n) || n.leaving || n.result.Ready || !isUp(n) {
			continue
		}
		if why := l.whyNot(ctx, n, nodes[n.Name], leases[n.Name]); why != "" {
			out = append(out, n.Name+": "+why)
			continue
		}
		n.result.Ready, n.result.Seconds = true, time.Since(n.began).Seconds()
	}
	return out
}

// listNodes returns the Node objects and their leases, by node name.
func (l *operation) listNodes(ctx context.Context) (map[string]*corev1.Node, map[string]*coordinationv1.Lease, error) {
	list, err := l.cluster.Client.CoreV1().Nodes().List(ctx, metav1.ListOptions{LabelSelector: nodespec.RealNodes})
	if err != nil {
		return nil, nil, err
	}
	renewed, err := l.cluster.Client.CoordinationV1().Leases(corev1.NamespaceNodeLease).List(ctx, metav1.ListOptions{})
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

// whyNot returns the reason why a node is not ready yet, or "" if it is.
func (l *operation) whyNot(ctx context.Context, m *machine, n *corev1.Node, lease *coordinationv1.Lease) string {
	since := provider.NodeTime(ctx, l.env.Provider, m.since)
	switch {
	case n == nil:
		return "not registered"
	case m.resumed && !renewedSince(lease, since), !m.resumed && !reportedSince(n, lease, since):
		return "the kubelet has not reported yet"
	}
	why := apicall.NotReady(n)
	if strings.Contains(why, "NetworkPluginNotReady") && l.hasNoPodNetwork(ctx, m) {
		return "" // installing a pod network is up to the user
	}
	return why
}

// reportedSince reports whether the kubelet has posted the node's status after the given time.
// Status timestamps have one-second resolution, and a node can boot in less. Within that second the
// lease decides, because the kubelet posts an unchanged status again only after five minutes.
func reportedSince(n *corev1.Node, lease *coordinationv1.Lease, since time.Time) bool {
	for _, c := range n.Status.Conditions {
		if c.Type != corev1.NodeReady {
			continue
		}
		heartbeat := c.LastHeartbeatTime.Truncate(time.Second)
		if heartbeat.Equal(since.Truncate(time.Second)) {
			return renewedSince(lease, since)
		}
		return heartbeat.After(since)
	}
	return false
}

// renewedSince reports whether the kubelet has renewed its lease after the given time. It is used
// for resumed nodes, because their kubelets may take minutes to post an unchanged status again.
func renewedSince(lease *coordinationv1.Lease, since time.Time) bool {
	return lease != nil && lease.Spec.RenewTime != nil && lease.Spec.RenewTime.After(since)
}

// hasNoPodNetwork reports whether the node was created without a pod network. Such a node is Ready
// only if the user has installed one.
func (l *operation) hasNoPodNetwork(ctx context.Context, n *machine) bool {
	nodeConf, err := n.Config(ctx)
	return err == nil && nodeConf.CNI == nodespec.NoNetwork
}
