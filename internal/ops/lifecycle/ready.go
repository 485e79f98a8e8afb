package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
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
	if err := l.cluster.Recover(ctx); err != nil {
		return cmp.Or(l.checkMachines(ctx), err)
	}
	if l.skipFailed() {
		return nil
	}

	for {
		err := l.awaitNodes(ctx, step)
		late, isLate := errors.AsType[lateStopError](err)
		if !isLate {
			return err
		}
		late.since = time.Now()
		late.result.Changed, late.result.Ready = true, false
		if err := l.env.Provider.StartNode(ctx, late.ID); err != nil {
			return err
		}
	}
}

// lateStopError is a machine that "kluster start" mistook for running while it was shutting down.
type lateStopError struct{ *machine }

func (e lateStopError) Error() string { return e.Name + " has stopped" }

func (l *operation) awaitNodes(ctx context.Context, step status.Step) error {
	ctx, stop := wait.Guard(ctx, apicall.DeletedPollInterval, l.checkMachines)
	defer stop()

	if err := ready.Await(ctx, step, ready.API(l.cluster.Cluster)); err != nil {
		return err
	}
	nodes := xslices.Filter(l.batch, func(n *machine) bool { return isNode(n) && isUp(n) && !n.leaving })
	nodes = l.withoutLongUnready(ctx, nodes)
	if err := ready.Await(ctx, step, xslices.Map(nodes, l.nodeCondition)...); err != nil {
		return err
	}

	var servers []ready.Condition
	for _, n := range xslices.Filter(nodes, isControlPlaneMachine) {
		if hasBooted(n) {
			ready.ReleaseLeases(ctx, l.cluster.Cluster, n.Node, n.since, ready.Elected...)
		}
		servers = append(servers, n.timed(ready.APIServer(n.Node)))
	}
	return ready.Await(ctx, step, servers...)
}

// hasBooted reports whether this command has booted a node.
func hasBooted(n *machine) bool { return isNode(n) && !n.since.IsZero() && !n.resumed }

// withoutLongUnready omits the nodes that are not Ready, although they have been running for a while. The
// outcome names them.
func (l *operation) withoutLongUnready(ctx context.Context, nodes []*machine) []*machine {
	untouched := xslices.Filter(nodes, func(n *machine) bool { return n.since.IsZero() })
	problems := ready.Survey(ctx, xslices.Map(untouched, l.nodeCondition)...)
	return slices.DeleteFunc(nodes, func(n *machine) bool {
		if !problems.Has(ready.KindNode, n.Name) {
			return false
		}
		// A command in a booting node would break its cgroup hierarchy.
		return l.env.Provider.Stat(ctx, n.ID, nodespec.BootedFile) == nil && l.bootTime(ctx, n).IsZero()
	})
}

func (l *operation) nodeCondition(n *machine) ready.Condition {
	want := ready.Expectation{Started: n.since}
	if n.resumed {
		want = ready.Expectation{Resumed: n.since}
	}
	return n.timed(ready.Node(l.cluster.Cluster, n.Node, want))
}

// timed makes a condition update the machine's result.
func (n *machine) timed(condition ready.Condition) ready.Condition {
	check := condition.Check
	condition.Check = func(ctx context.Context) error {
		err := check(ctx)
		n.result.Ready = err == nil
		n.result.Seconds = time.Since(n.began).Seconds()
		return err
	}
	return condition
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
	for _, n := range xslices.Filter(l.batch, isNode) {
		n.began = cmp.Or(n.began, time.Now())
		work, _ := clusterlock.Unfinished(ctx, n.Node) // on error, wait for the node as usual
		n.leaving = work == changespec.Add.Name || work == changespec.Remove.Name
		if n.leaving {
			l.cluster.Exclude(n.Name, failure.With(fmt.Errorf("%q did not finish on %s", "node "+work, n.Name),
				failure.Hint("remove the node: kluster node remove %s", n.Name)))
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

// exited handles a machine that stops while kluster waits for it to be ready. It returns a
// lateStopError at once, and another error once the machine has been down for downPolls polls.
func (l *operation) exited(ctx context.Context, n *machine, now cluster.Node) error {
	if l.opt.Verb == Start && n.since.IsZero() {
		return lateStopError{n}
	}
	n.downs++
	if n.downs < downPolls {
		return nil
	}
	return now.ExitedError(ctx)
}
