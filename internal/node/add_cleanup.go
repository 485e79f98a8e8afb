package node

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiaccess"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// clearAdded removes the nodes that a killed "kluster node add" left behind, and returns their
// names. It keeps a node if removing it would lose pods or volumes. The caller must hold the
// cluster lock, so that no Add call is running.
func clearAdded(ctx context.Context, env *cluster.Env, name string) ([]string, error) {
	nodes, err := env.Provider.Nodes(ctx, provider.Selector{nodespec.LabelCluster: name, clusterlock.AddedLabel: ""})
	if err != nil {
		return nil, err
	}
	var unused []provider.Node
	for _, n := range nodes {
		err := env.Provider.Stat(ctx, n.ID, nodespec.JoinedFile)
		if err == nil {
			continue
		}
		if !errors.Is(err, provider.ErrNotFound) {
			return nil, err
		}
		switch err := checkUnused(ctx, env, name, n); {
		case err == nil:
			unused = append(unused, n)
		case errors.Is(err, drain.ErrWouldBeLost):
			env.Reporter.Note("keeping %s, left by an interrupted node add: %v", n.Name, err)
		default:
			return nil, err
		}
	}
	names := cluster.NodeNames(unused)
	if len(names) > 0 {
		env.Reporter.Note("removing %s, left by an interrupted node add", strings.Join(names, ", "))
	}
	return names, removeAdded(ctx, env, name, unused)
}

// checkUnused returns drain.ErrWouldBeLost if removing a node would lose volumes or pods.
func checkUnused(ctx context.Context, env *cluster.Env, name string, n provider.Node) error {
	client, _, err := apiaccess.Clients(ctx, env, name)
	if err != nil {
		return err
	}
	if err := checkVolumes(ctx, client, n.Name); err != nil {
		return err
	}
	return (&drain.Node{Env: env, Machine: n, Client: client}).LosesPods(ctx)
}

// removeAdded removes the nodes of an Add call that did not complete. It removes their etcd members
// first, while etcd still has a quorum, and then their containers and Node objects.
func removeAdded(ctx context.Context, env *cluster.Env, name string, nodes []provider.Node) error {
	if len(nodes) == 0 {
		return nil
	}
	machines, err := cluster.Existing(ctx, env.Provider, name)
	if err != nil {
		return err
	}
	left := slices.DeleteFunc(slices.Clone(machines), func(n provider.Node) bool { return slices.Contains(cluster.NodeNames(nodes), n.Name) })
	var errs []error
	for _, n := range nodes {
		if cluster.IsControlPlane(n) {
			errs = append(errs, forgetMember(ctx, env, left, n))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return err // removing the container of a voting member could break the quorum
	}
	errs = append(errs, syncAPIServers(ctx, env, left))
	for _, n := range nodes {
		errs = append(errs, env.Provider.Remove(ctx, provider.Selector{nodespec.LabelCluster: name, nodespec.LabelNode: n.Name}))
	}
	return errors.Join(append(errs, deleteNodeObjects(ctx, env, name, cluster.NodeNames(nodes)))...)
}

// forgetMember stops a new node from joining, and removes its etcd member if it already has one.
func forgetMember(ctx context.Context, env *cluster.Env, left []provider.Node, n provider.Node) error {
	if n.State == provider.StateRunning {
		// Ignore errors: systemd may not be running in the node.
		_ = env.Provider.Exec(ctx, n.ID, provider.Command{Args: []string{"systemctl", "stop", "kluster-bootstrap.service"}})
	}
	members, err := apiservers.Members(ctx, env.Provider, left)
	if err != nil {
		return err
	}
	e, err := findEtcd(ctx, env, apiservers.MachinesIn(members))
	if err != nil {
		return err
	}
	list, err := e.members(ctx)
	if err != nil {
		return err
	}
	if member, ok := memberOf(list, n); ok {
		return e.remove(ctx, member)
	}
	return nil
}

// deleteNodeObjects deletes the Node objects and pods of removed nodes. It deletes the pods
// explicitly because Kubernetes would take minutes to garbage-collect them.
func deleteNodeObjects(ctx context.Context, env *cluster.Env, cluster string, names []string) error {
	client, _, err := apiaccess.Clients(ctx, env, cluster)
	if err != nil {
		return err
	}
	return errors.Join(xslices.Map(names, func(name string) error {
		return errors.Join(deleteNodeObject(ctx, client, name), deletePodsOf(ctx, client, name))
	})...)
}
