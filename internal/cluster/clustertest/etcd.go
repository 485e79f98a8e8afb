package clustertest

import (
	"context"
	"slices"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/provider"
)

// AnswerEtcd answers a request for etcd's members or their health. Each control plane node of cluster "c"
// has a member, which responds if its node is running and is not among the lost ones.
func AnswerEtcd(ctx context.Context, p provider.Provider, request agentapi.Request, lost ...string) agentapi.Reply {
	call := ArgsOf(request, agentapi.StepEtcd)
	if call == nil {
		return agentapi.Reply{}
	}
	machines, err := cluster.Machines(ctx, cluster.New(p, cluster.Options{}), "c")
	if err != nil {
		return agentapi.Reply{Error: err.Error()}
	}
	nodes, err := apiservers.Members(ctx, xslices.Filter(machines, cluster.Node.IsControlPlane))
	if err != nil {
		return agentapi.Reply{Error: err.Error()}
	}

	var reply agentapi.Reply
	for i, n := range nodes {
		reply.Etcd.Members = append(reply.Etcd.Members, agentapi.EtcdMember{ID: uint64(i + 1), Name: n.Name})
		isDown := !n.IsRunning() || slices.Contains(lost, n.Name)
		if isDown && slices.Contains(n.Addrs, call.At) {
			return agentapi.Reply{Error: "cannot connect to etcd"}
		}
	}
	return reply
}
