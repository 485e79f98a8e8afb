package node

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/etcdmembers"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// clearAdded removes the nodes that a killed "kluster node add" left behind, and returns their
// names. It keeps a node if removing it would lose pods or volumes. The caller must hold the
// cluster lock, so that no Add call is running.
func clearAdded(ctx context.Context, c *change.Change) ([]string, error) {
	if err := c.Connect(ctx); err != nil {
		return nil, err
	}
	var unused []cluster.Node
	for _, n := range c.Machines {
		if work, _ := clusterlock.Unfinished(ctx, n); work != changespec.Add.Name {
			continue
		}
		switch err := checkUnused(ctx, c, n); {
		case err == nil:
			unused = append(unused, n)
		case errors.Is(err, drain.ErrWouldBeLost):
			c.Reporter.Note("keeping %s, left by an interrupted node add: %v", n.Name, err)
		default:
			return nil, err
		}
	}
	names := cluster.NodeNames(unused)
	if len(names) > 0 {
		c.Reporter.Note("removing %s, left by an interrupted node add", strings.Join(names, ", "))
	}
	return names, removeAdded(ctx, c, unused)
}

// checkUnused returns drain.ErrWouldBeLost if removing a node would lose volumes or pods.
func checkUnused(ctx context.Context, c *change.Change, n cluster.Node) error {
	if err := checkVolumes(ctx, c.Client, n.Name); err != nil {
		return err
	}
	node := c.Drain(n)
	node.Force = false // --force is only for the nodes that the user has named
	return node.LosesPods(ctx)
}

// removeAdded removes the nodes of an Add call that did not complete. It removes their etcd members
// first, while etcd still has a quorum, and then their containers and Node objects.
func removeAdded(ctx context.Context, c *change.Change, nodes []cluster.Node) error {
	if len(nodes) == 0 {
		return nil
	}
	if err := c.Refresh(ctx); err != nil {
		return err
	}
	left := slices.DeleteFunc(slices.Clone(c.Machines), func(n cluster.Node) bool { return slices.Contains(cluster.NodeNames(nodes), n.Name) })
	var errs []error
	for _, n := range nodes {
		if n.IsControlPlane() {
			errs = append(errs, forgetMember(ctx, c, left, n))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return err // removing the container of a voting member could break the quorum
	}
	errs = append(errs, syncAPIServers(ctx, left))
	for _, n := range nodes {
		errs = append(errs, c.Provider.Remove(ctx, provider.Selector{nodespec.LabelCluster: c.Name, nodespec.LabelNode: n.Name}))
	}
	for _, n := range nodes { // Kubernetes would take minutes to garbage-collect the pods
		errs = append(errs, deleteNodeObject(ctx, c.Client, n.Name), deletePodsOf(ctx, c.Client, n.Name))
	}
	return errors.Join(append(errs, c.Refresh(ctx))...)
}

// forgetMember stops a new node from joining, and removes its etcd member if it already has one.
func forgetMember(ctx context.Context, c *change.Change, left []cluster.Node, n cluster.Node) error {
	if n.State == provider.StateRunning {
		// Ignore errors: systemd may not be running in the node.
		_ = n.Exec(ctx, provider.Command{Args: []string{"systemctl", "stop", "kluster-bootstrap.service"}})
	}
	return etcdmembers.Remove(ctx, left, n)
}
