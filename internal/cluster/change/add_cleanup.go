package change

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// clearAdded removes the nodes of adds that were killed, and returns their names. The caller holds
// the lock, so no add is running. Such a node may have become Ready and been used since; it is
// kept if an ordinary removal would need --force.
func (m *Manager) clearAdded(ctx context.Context, name string) ([]string, error) {
	nodes, err := m.Provider.Nodes(ctx, provider.Selector{nodespec.LabelCluster: name, addedLabel: ""})
	if err != nil {
		return nil, err
	}
	var unused []provider.Node
	for _, n := range nodes {
		err := m.Provider.Stat(ctx, n.ID, nodespec.JoinedFile)
		if err == nil {
			continue
		}
		if !errors.Is(err, provider.ErrNotFound) {
			return nil, err
		}
		switch err := m.checkUnused(ctx, name, n); {
		case err == nil:
			unused = append(unused, n)
		case errors.As(err, new(*cluster.InputError)):
			m.Reporter.Note("keeping %s, whose add was interrupted: %v", n.Name, err)
		default:
			return nil, err
		}
	}
	names := cluster.NodeNames(unused)
	if len(names) > 0 {
		m.Reporter.Note("removing %s, whose add was interrupted", strings.Join(names, ", "))
	}
	return names, m.removeAdded(ctx, name, unused)
}

// checkUnused returns an InputError if removing a node would lose volumes or pods.
func (m *Manager) checkUnused(ctx context.Context, name string, n provider.Node) error {
	client, _, err := m.ClientsOf(ctx, name)
	if err != nil {
		return err
	}
	if err := losesVolumes(ctx, client, n.Name); err != nil {
		return err
	}
	return (&drain.Node{Manager: m.Manager, Machine: n, Client: client}).LosesPods(ctx)
}

// removeAdded removes nodes that have not become the cluster's: their members of etcd
// while there still is a quorum, their machines, and what the API knows of them.
func (m *Manager) removeAdded(ctx context.Context, name string, nodes []provider.Node) error {
	if len(nodes) == 0 {
		return nil
	}
	machines, err := m.Existing(ctx, name)
	if err != nil {
		return err
	}
	left := slices.DeleteFunc(slices.Clone(machines), func(n provider.Node) bool { return slices.Contains(cluster.NodeNames(nodes), n.Name) })
	var errs []error
	for _, n := range nodes {
		if cluster.IsControlPlane(n) {
			errs = append(errs, m.forgetMember(ctx, left, n))
		}
	}
	if err := errors.Join(errs...); err != nil {
		return err // without its machine, a member that votes would be missed
	}
	if had, err := m.Members(ctx, left); err != nil {
		errs = append(errs, err)
	} else {
		errs = append(errs, m.TellAPIServers(ctx, had, cluster.Balancers(left), cluster.APIServersOf(had)))
	}
	for _, n := range nodes {
		errs = append(errs, m.Provider.Remove(ctx, provider.Selector{nodespec.LabelCluster: name, nodespec.LabelNode: n.Name}))
	}
	return errors.Join(append(errs, m.deleteNodeObjects(ctx, name, cluster.NodeNames(nodes)))...)
}

// forgetMember removes a new node's member of etcd, if it has one by now, after making
// sure that it does not join after all.
func (m *Manager) forgetMember(ctx context.Context, left []provider.Node, n provider.Node) error {
	if n.State == provider.StateRunning {
		// It may have no systemd yet, or none any more.
		_ = m.Provider.Exec(ctx, n.ID, provider.Command{Args: []string{"systemctl", "stop", "kluster-bootstrap.service"}})
	}
	members, err := m.Members(ctx, left)
	if err != nil {
		return err
	}
	e, err := m.anEtcd(ctx, cluster.MachinesIn(members))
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

// deleteNodeObjects deletes what the API knows of nodes whose machines are gone, with the
// pods that were there: nobody else would do so for some minutes.
func (m *Manager) deleteNodeObjects(ctx context.Context, cluster string, names []string) error {
	client, _, err := m.ClientsOf(ctx, cluster)
	if err != nil {
		return err
	}
	var errs []error
	for _, name := range names {
		errs = append(errs, deleteNodeObject(ctx, client, name), deletePodsOf(ctx, client, name))
	}
	return errors.Join(errs...)
}
