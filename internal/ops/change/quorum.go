package change

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/etcdmembers"
	"github.com/kluster-project/kluster/internal/spec/changespec"
)

// Etcd returns etcd's members and their health.
func (c *Change) Etcd(ctx context.Context) (members etcdmembers.List, err error) {
	if c.etcd == nil {
		c.etcd, err = etcdmembers.Read(ctx, c.Machines)
	}
	return c.etcd, err
}

// CheckQuorum returns an error if the command would put etcd's quorum at risk by acting on the named nodes.
func (c *Change) CheckQuorum(ctx context.Context, nodes ...string) error {
	if !c.affectsEtcd(nodes) {
		return nil
	}

	members, err := c.Etcd(ctx)
	switch {
	case err != nil && c.Kind.Nodes == changespec.Adds:
		return cluster.PreconditionError(err, "run kluster get nodes to see which nodes are running")
	case err != nil: // etcd is external, or has no quorum to lose
		return context.Cause(ctx)
	case c.Kind.Nodes == changespec.Adds:
		return checkAddition(members)
	case c.Kind.Nodes == changespec.Removes:
		return checkRemoval(members.Voters(), nodes, c.Force)
	case c.Kind.Nodes == changespec.Stops:
		return c.checkOutage(members.Voters(), nodes)
	case len(members.Down()) == 0: // with one or two members, no restart can avoid an outage
		return nil
	}

	for _, name := range nodes {
		if err := c.checkOutage(members.Voters(), []string{name}); err != nil {
			return err
		}
	}
	return nil
}

// affectsEtcd is false if CheckQuorum need not ask etcd.
func (c *Change) affectsEtcd(nodes []string) bool {
	controlPlanes := cluster.NodeNames(xslices.Filter(c.Machines, cluster.Node.IsControlPlane))
	mayBeMember := slices.ContainsFunc(nodes, func(name string) bool {
		return slices.Contains(controlPlanes, name) || !slices.Contains(cluster.NodeNames(c.Machines), name)
	})

	switch c.Kind.Nodes {
	case changespec.Restarts:
		return mayBeMember && !c.Force && len(controlPlanes) > 1
	case changespec.Stops:
		return mayBeMember && !c.Force
	case changespec.Adds, changespec.Removes:
		return mayBeMember
	default:
		return false
	}
}

func (c *Change) checkOutage(voters etcdmembers.List, nodes []string) error {
	quorum := cluster.Quorum(len(voters))
	left := len(voters.Without(nodes).Up())
	if len(voters.Up()) < quorum || left >= quorum {
		return nil
	}

	hint := "use --force to continue anyway, or stop the whole cluster with kluster stop " + c.Name
	if down := voters.Down(); len(down) > 0 {
		hint = fmt.Sprintf("start or repair the unhealthy control plane %s first, or use --force to continue anyway", down)
	}
	err := fmt.Errorf("taking %s down would make the API unavailable: it leaves %d of %d control planes, but etcd needs %d",
		strings.Join(nodes, ", "), left, len(voters), quorum)
	return cluster.PreconditionError(err, "%s", hint)
}

func checkAddition(members etcdmembers.List) error {
	down := members.Down()
	if len(down) == 0 {
		return nil
	}
	err := fmt.Errorf("etcd member %q is not responding, so adding another member would put the quorum at risk", down[0].Name)
	return cluster.PreconditionError(err, "start or remove its node first: kluster node start %[1]s, or kluster node remove %[1]s", down[0].Name)
}

func checkRemoval(voters etcdmembers.List, nodes []string, force bool) error {
	others := voters.Without(nodes)
	if len(others) == len(voters) {
		return nil
	}

	if up, quorum := len(voters.Up()), cluster.Quorum(len(voters)); up < quorum {
		err := fmt.Errorf("etcd has no quorum: %d of %d voting members healthy, %d required", up, len(voters), quorum)
		return cluster.PreconditionError(err, "start %s first; removing a member requires a quorum, even with --force", voters.Down())
	}
	if up, quorum := len(others.Up()), cluster.Quorum(len(others)); up < quorum && !force {
		err := fmt.Errorf("etcd would lose quorum: %d of %d remaining voting members healthy, %d required", up, len(others), quorum)
		return cluster.PreconditionError(err, "start or remove %s first, or use --force to remove this node anyway", others.Down())
	}
	return nil
}
