// Package etcdmembers asks etcd for its members and their health, and removes them.
package etcdmembers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
)

// Member is an etcd member.
type Member struct {
	agentapi.EtcdMember
	// Node is zero if the member's container is gone.
	Node     cluster.Node
	Responds bool
}

// List is a list of members.
type List []Member

// Read returns all members, including learners. It fails if no member in the machines responds.
func Read(ctx context.Context, machines []cluster.Node) (List, error) {
	configured, err := apiservers.Members(ctx, xslices.Filter(machines, cluster.Node.IsControlPlane))
	if err != nil {
		return nil, err
	}
	nodes := apiservers.MachinesIn(configured)

	// A node in a network partition sees only a minority, so the others are asked too.
	var best List
	err = errors.New("no eligible control plane node is running")
	for _, via := range xslices.Filter(nodes, cluster.Node.IsRunning) {
		var seen List
		seen, err = readFrom(ctx, via, nodes)
		if len(seen.Up()) > len(best.Up()) {
			best = seen
		}
		if len(best.Voters().Up()) >= cluster.Quorum(len(best.Voters())) {
			break
		}
	}
	if best == nil {
		return nil, fmt.Errorf("no available control plane has a healthy etcd member: %w", cmp.Or(err, errors.New("no response")))
	}
	return best, nil
}

func readFrom(ctx context.Context, via cluster.Node, nodes []cluster.Node) (List, error) {
	responds := func(n cluster.Node) error {
		_, err := agentclient.Etcd(ctx, via, agentapi.Etcd{Action: agentapi.EtcdHealth, At: n.Addrs[0]})
		return err
	}
	if err := responds(via); err != nil { // quicker to fail than the list, if the member hangs
		return nil, err
	}
	reply, err := agentclient.Etcd(ctx, via, agentapi.Etcd{Action: agentapi.EtcdMembers})
	if err != nil {
		return nil, err
	}

	return xslices.ParallelMap(reply.Members, func(m agentapi.EtcdMember) Member {
		member := Member{EtcdMember: m}
		member.Node, _ = xslices.Find(nodes, member.isOn)
		member.Responds = member.Node.ID == via.ID || member.Node.IsRunning() && responds(member.Node) == nil
		return member
	}), nil
}

// isOn compares addresses too, because a member has no name until it has started.
func (m Member) isOn(n cluster.Node) bool {
	return m.Name == n.Name || slices.ContainsFunc(n.Addrs, func(a netip.Addr) bool {
		return slices.Contains(m.PeerURLs, "https://"+netip.AddrPortFrom(a, kubeadm.EtcdPeerPort).String())
	})
}

// Of returns a node's member.
func (l List) Of(n cluster.Node) (Member, bool) {
	return xslices.Find(l, func(m Member) bool { return m.isOn(n) })
}

// Voters returns the members that are not learners.
func (l List) Voters() List { return xslices.Filter(l, func(m Member) bool { return !m.IsLearner }) }

// Up returns the members that respond.
func (l List) Up() List { return xslices.Filter(l, func(m Member) bool { return m.Responds }) }

// Down returns the members that do not respond.
func (l List) Down() List { return xslices.Filter(l, func(m Member) bool { return !m.Responds }) }

// Without returns the members that are not on the named nodes.
func (l List) Without(nodes []string) List {
	return xslices.Filter(l, func(m Member) bool { return !slices.Contains(nodes, cmp.Or(m.Node.Name, m.Name)) })
}

// String returns the members' names.
func (l List) String() string {
	return strings.Join(xslices.Map(l, func(m Member) string { return m.Name }), ", ")
}

// Remove removes a node's member, if it has one, through one of the other machines.
func Remove(ctx context.Context, others []cluster.Node, n cluster.Node) error {
	members, err := Read(ctx, others)
	if err != nil {
		return err
	}
	own, has := members.Of(n)
	if !has {
		return nil
	}

	via := members.Up()[0]
	if n.IsRunning() && !own.IsLearner { // if this fails, etcd holds an election
		_, _ = agentclient.Etcd(ctx, n, agentapi.Etcd{Action: agentapi.EtcdResign, Member: via.ID})
	}
	_, err = agentclient.Etcd(ctx, via.Node, agentapi.Etcd{Action: agentapi.EtcdRemove, Member: own.ID})
	if err == nil {
		return nil
	}

	now, readErr := Read(ctx, others)
	if _, has := now.Of(n); readErr == nil && !has {
		return nil // only the response was lost
	}
	return err
}
