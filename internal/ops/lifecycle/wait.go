package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// WaitReady waits until the named nodes, or all nodes if none are named, are running and Ready. For
// control planes it also waits for the API server.
func WaitReady(ctx context.Context, env *cluster.Env, name string, nodes ...string) error {
	for {
		l, err := observe(ctx, env, name, nodes...)
		if err != nil {
			return err
		}
		if err = l.checkReady(ctx); err == nil {
			return nil
		}
		if !wait.For(ctx, 5*apicall.PollEvery) {
			return fmt.Errorf("waiting for cluster %q: %w: %w", name, err, context.Cause(ctx))
		}
	}
}

// observe returns an operation that only waits, so it needs no lock.
func observe(ctx context.Context, env *cluster.Env, name string, nodes ...string) (*operation, error) {
	c, err := cluster.Open(ctx, env, name)
	if err != nil {
		return nil, err
	}
	return newOperation(ctx, &change.Change{Cluster: c}, Options{Verb: Start, Cluster: name, Nodes: nodes})
}

// checkReady returns nil if the selected machines are all running and ready. Otherwise the error
// says which are not.
func (l *operation) checkReady(ctx context.Context) error {
	if down := xslices.Filter(l.chosen, func(n *machine) bool { return !isUp(n) }); len(down) > 0 {
		return errors.New(strings.Join(xslices.Map(down, func(n *machine) string { return n.Name + " is " + string(n.State) }), "; "))
	}
	if err := l.connect(ctx); err != nil {
		return err
	}
	l.batch = l.chosen
	ctx, cancel := context.WithTimeout(ctx, 2*apicall.RequestTimeout)
	defer cancel()
	if why := l.unready(ctx); len(why) > 0 {
		return errors.New(strings.Join(why, "; "))
	}
	return l.each(isControlPlaneMachine, func(n *machine) error { return apiservers.OwnAPIServes(ctx, n.Node) })
}

// WaitNotReady waits until a node is not Ready or has no Node object.
func WaitNotReady(ctx context.Context, env *cluster.Env, name, node string) error {
	l, err := observe(ctx, env, name, node)
	if err != nil {
		return err
	}
	if l.chosen[0].IsLoadBalancer() {
		return &cluster.InputError{Err: fmt.Errorf("%s is the load balancer, not a Kubernetes node", node)}
	}
	if err := l.connect(ctx); err != nil {
		return err
	}
	err = apicall.Until(ctx, func(ctx context.Context) bool {
		nodes, _, err := l.listNodes(ctx)
		return err == nil && (nodes[node] == nil || apicall.NotReady(nodes[node]) != "")
	}, l.checkMachines)
	if err != nil {
		return fmt.Errorf("waiting until node %s is not Ready: %w", node, err)
	}
	return nil
}

// WaitGone waits until a cluster has been completely deleted.
func WaitGone(ctx context.Context, env *cluster.Env, name string) error {
	for {
		left, err := env.Provider.Leftovers(ctx, provider.Selector{nodespec.LabelCluster: name})
		if err == nil && len(left) == 0 {
			return nil
		}
		if !wait.For(ctx, 5*apicall.PollEvery) {
			return fmt.Errorf("waiting for cluster %q to be deleted (remaining: %s): %w", name, strings.Join(left, ", "), context.Cause(ctx))
		}
		if err != nil {
			return err
		}
	}
}
