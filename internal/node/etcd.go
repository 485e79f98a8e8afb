package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/kube/kubeadm"
	"github.com/kluster-project/kluster/provider"
)

// Timeouts for GET and POST requests to etcd.
const etcdGetTimeout, etcdPostTimeout = 3 * time.Second, 15 * time.Second

// etcdMember is an entry in etcd's member list. Name is empty until the member has started.
type etcdMember struct {
	ID        string   `json:"ID"`
	Name      string   `json:"name"`
	PeerURLs  []string `json:"peerURLs"`
	IsLearner bool     `json:"isLearner"`
}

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
	return e.request(ctx, at, "/health?serializable=true", nil, nil)
}

// members returns all etcd members, including learners.
func (e etcd) members(ctx context.Context) ([]etcdMember, error) {
	var list struct{ Members []etcdMember }
	err := e.request(ctx, e.via.Addrs[0], "/v3/cluster/member/list", struct{}{}, &list)
	if err != nil {
		return nil, fmt.Errorf("listing etcd members: %w", err)
	}
	return list.Members, nil
}

func (e etcd) remove(ctx context.Context, member etcdMember) error {
	err := e.request(ctx, e.via.Addrs[0], "/v3/cluster/member/remove", map[string]string{"ID": member.ID}, nil)
	if err != nil {
		return fmt.Errorf("removing etcd member: %w", err)
	}
	return nil
}

// transferLeadership moves etcd leadership away from the given member, if it is the leader. Errors
// are ignored, because at worst etcd holds an election.
func (e etcd) transferLeadership(ctx context.Context, from netip.Addr, member etcdMember, to string) {
	var state struct {
		Leader string `json:"leader"`
	}
	if e.request(ctx, from, "/v3/maintenance/status", struct{}{}, &state) != nil || state.Leader != member.ID {
		return
	}
	_ = e.request(ctx, from, "/v3/maintenance/transfer-leadership", map[string]string{"targetID": to}, nil)
}

// request sends a request to the member at an address. It uses GET if body is nil.
func (e etcd) request(ctx context.Context, at netip.Addr, path string, body, into any) error {
	limit := etcdGetTimeout
	if body != nil {
		limit = etcdPostTimeout
	}
	out, err := innode.Output(ctx, e.env.Provider, e.via, cluster.EtcdRequest(at, path, body, limit)...)
	if err != nil {
		return etcdError([]byte(out), err)
	}
	if into == nil {
		return nil
	}
	if err := json.Unmarshal([]byte(out), into); err != nil {
		return fmt.Errorf("parsing etcd response: %w", err)
	}
	return nil
}

// etcdError returns the error message in etcd's response, or err if there is none.
func etcdError(response []byte, err error) error {
	var answer struct{ Message string }
	if json.Unmarshal(response, &answer) == nil && answer.Message != "" {
		return errors.New(answer.Message)
	}
	return err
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
func (e etcd) healthy(ctx context.Context, members []etcdMember, machines []provider.Node) map[string]bool {
	responds := xslices.ParallelMap(machines, func(n provider.Node) bool {
		_, ok := memberOf(members, n)
		return ok && cluster.IsControlPlane(n) && n.State == provider.StateRunning && e.checkHealth(ctx, n.Addrs[0]) == nil
	})
	found := map[string]bool{}
	for i, n := range machines {
		if member, _ := memberOf(members, n); responds[i] {
			found[member.ID] = true
		}
	}
	return found
}
