package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// WaitReady waits until the named nodes are running and Ready, with their API servers. If none are named, it
// waits for all nodes, and then until the cluster is ready.
func WaitReady(ctx context.Context, env *cluster.Env, name string, nodes ...string) error {
	c, err := cluster.Open(ctx, env, name)
	if err != nil {
		return err
	}
	if _, err := chosenMachines(c, nodes); err != nil {
		return err
	}
	ctx, stop := guardAgainstDeletion(ctx, env, name)
	defer stop()

	// The machines may stop and start meanwhile, so each check lists them again.
	err = ready.Await(ctx, status.Discard, ready.Condition{Kind: ready.KindNode, Limit: ready.SettleTime, Check: func(ctx context.Context) error {
		return checkNodes(ctx, c, nodes)
	}})
	if err == nil && len(nodes) == 0 {
		err = ready.Await(ctx, status.Discard, ready.Conditions(c, c.RunningNodes(), time.Time{})...)
	}
	if err != nil {
		return fmt.Errorf("waiting for cluster %q: %w", name, err)
	}
	return nil
}

func checkNodes(ctx context.Context, c *cluster.Cluster, names []string) error {
	if err := c.Refresh(ctx); err != nil {
		return err
	}
	machines, err := chosenMachines(c, names)
	if err != nil {
		return err
	}
	if err := cluster.RequireRunning(machines...); err != nil {
		return err
	}
	if err := c.Connect(ctx); err != nil {
		return err
	}

	var conditions []ready.Condition
	for _, n := range slices.DeleteFunc(machines, cluster.Node.IsLoadBalancer) {
		conditions = append(conditions, ready.Node(c, n, ready.Expectation{}))
		if n.IsControlPlane() {
			conditions = append(conditions, ready.APIServer(n))
		}
	}
	return ready.Check(ctx, conditions...).Err(outcome.ErrNotReady)
}

// chosenMachines returns the named machines without duplicates, or all machines if none are named.
func chosenMachines(c *cluster.Cluster, names []string) ([]cluster.Node, error) {
	if len(names) == 0 {
		return slices.Clone(c.Machines), nil
	}
	var chosen []cluster.Node
	for _, name := range xslices.Distinct(names) {
		n, err := c.Machine(name)
		if err != nil {
			return nil, err
		}
		chosen = append(chosen, n)
	}
	return chosen, nil
}

// guardAgainstDeletion ends a wait if the cluster is deleted, which looks like an API that does not respond.
func guardAgainstDeletion(ctx context.Context, env *cluster.Env, name string) (context.Context, func()) {
	return wait.Guard(ctx, apicall.DeletedPollInterval, func(ctx context.Context) error {
		_, err := cluster.Open(ctx, env, name)
		if _, isGone := errors.AsType[*cluster.NotFoundError](err); isGone {
			return fmt.Errorf("the cluster was deleted during the wait: %w", err)
		}
		return nil
	})
}

// WaitNotReady waits until a node is not Ready or has no Node object.
func WaitNotReady(ctx context.Context, env *cluster.Env, name, node string) error {
	c, err := cluster.Connect(ctx, env, name)
	if err != nil {
		return err
	}
	n, err := c.Machine(node)
	if err != nil {
		return err
	}
	if n.IsLoadBalancer() {
		return &cluster.InputError{Err: fmt.Errorf("%s is the load balancer, not a Kubernetes node", node)}
	}

	ctx, stop := guardAgainstDeletion(ctx, env, name)
	defer stop()
	err = apicall.Until(ctx, func(ctx context.Context) bool {
		object, err := c.Client.CoreV1().Nodes().Get(ctx, node, metav1.GetOptions{})
		return apierrors.IsNotFound(err) || err == nil && readiness.NodeNotReady(object) != ""
	})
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
