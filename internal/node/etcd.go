package node

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agent"
	"github.com/kluster-project/kluster/internal/cluster/agentapi"
	"github.com/kluster-project/kluster/internal/kube/kubeadm"
	"github.com/kluster-project/kluster/provider"
)

type etcdMember = agentapi.EtcdMember

// etcd is an etcd client that sends its requests from inside a control plane.
type etcd struct {
	env *cluster.Env
	via provider.Node
}

// findEtcd returns an etcd client that uses the first running control plane whose etcd member is
// healthy. Nodes listed in the except argument are skipped.
func findEtcd(ctx context.Context, env *cluster.Env, machines []provider.Node, except ...string) (etcd, error) {
	last := errors.New("no eligible control plane node is running")
	for _, n := range machines {
		if !cluster.IsControlPlane(n) || slices.Contains(except, n.Name) || n.State != provider.StateRunning {
			continue
		}
		e := etcd{env, n}
		if last = e.checkHealth(ctx, n.Addrs[0]); last == nil {
			return e, nil
		}
	}
	return etcd{}, fmt.Errorf("no available control plane has a healthy etcd member: %w", last)
}

// checkHealth returns an error if the member at an address does not respond.
func (e etcd) checkHealth(ctx context.Context, at netip.Addr) error {
	_, err := agent.Etcd(ctx, e.env, e.via, agentapi.Etcd{Action: agentapi.EtcdHealth, At: at})
	return err
}

// members returns all etcd members, including learners.
func (e etcd) members(ctx context.Context) ([]etcdMember, error) {
	reply, err := agent.Etcd(ctx, e.env, e.via, agentapi.Etcd{Action: agentapi.EtcdMembers})
	return reply.Members, err
}

func (e etcd) remove(ctx context.Context, member etcdMember) error {
	_, err := agent.Etcd(ctx, e.env, e.via, agentapi.Etcd{Action: agentapi.EtcdRemove, Member: member.ID})
	return err
}

// resign moves the leadership to another member, if e's own has it. Errors are ignored, because at worst
// etcd holds an election.
func (e etcd) resign(ctx context.Context, to etcdMember) {
	_, _ = agent.Etcd(ctx, e.env, e.via, agentapi.Etcd{Action: agentapi.EtcdResign, Member: to.ID})
}

// memberOf finds a node's etcd member by name or address.
func memberOf(members []etcdMember, n provider.Node) (etcdMember, bool) {
	return xslices.Find(members, func(m etcdMember) bool {
		return m.Name == n.Name || slices.ContainsFunc(n.Addrs, func(a netip.Addr) bool {
			return slices.Contains(m.PeerURLs, "https://"+netip.AddrPortFrom(a, kubeadm.EtcdPeerPort).String())
		})
	})
}

// voting returns the members that are not learners.
func voting(members []etcdMember) []etcdMember {
	return slices.DeleteFunc(slices.Clone(members), func(m etcdMember) bool { return m.IsLearner })
}

// healthy returns the IDs of the members that respond.
func (e etcd) healthy(ctx context.Context, members []etcdMember, machines []provider.Node) map[uint64]bool {
	responds := xslices.ParallelMap(machines, func(n provider.Node) bool {
		_, ok := memberOf(members, n)
		return ok && cluster.IsControlPlane(n) && n.State == provider.StateRunning && e.checkHealth(ctx, n.Addrs[0]) == nil
	})
	found := map[uint64]bool{}
	for i, n := range machines {
		if member, _ := memberOf(members, n); responds[i] {
			found[member.ID] = true
		}
	}
	return found
}
