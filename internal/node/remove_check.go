package node

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiaccess"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/kube/kubeadm"
	"github.com/kluster-project/kluster/provider"
)

// check verifies that the node can be removed safely.
func (r *removal) check(ctx context.Context, step status.Step) error {
	if err := r.inspect(ctx); err != nil {
		return err
	}
	if r.isControl || r.node == nil { // if the container is gone, the role is unknown: assume control plane
		others := slices.DeleteFunc(slices.Clone(r.machines), func(n provider.Node) bool { return n.Name == r.name })
		if err := apiservers.Unpaused(r.opt.Cluster, others); err != nil {
			return err
		}
	}
	if err := steps.InOrder(ctx, r.checkEtcd, r.checkData); err != nil {
		return err
	}
	if !r.canDrain(ctx) {
		return nil
	}
	if err := r.drainer.RefuseDrain(ctx); err != nil {
		return err
	}
	return r.drainer.AwaitBudgets(ctx, step)
}

// inspect looks up the node and the rest of the cluster.
func (r *removal) inspect(ctx context.Context) (err error) {
	if r.machines, err = cluster.Existing(ctx, r.env.Provider, r.opt.Cluster); err != nil {
		return err
	}
	if r.existing, err = apiservers.Members(ctx, r.env.Provider, r.machines); err != nil {
		return err
	}
	if i := slices.IndexFunc(r.existing, func(n apiservers.Member) bool { return n.Name == r.name }); i >= 0 {
		r.node, r.isControl = &r.existing[i], cluster.IsControlPlane(r.existing[i].Node)
	}
	if r.client, _, err = apiaccess.Clients(ctx, r.env, r.opt.Cluster); err != nil {
		return err
	}
	r.drainer = &drain.Node{
		Env: r.env, Machine: provider.Node{Name: r.name}, Cluster: apiservers.MachinesIn(r.existing), Client: r.client,
		Force: r.opt.Force, Work: clusterlock.RemoveWork.Name, IsBroken: r.workloads.IsBroken,
	}
	if r.node != nil {
		r.drainer.Machine = r.node.Node
	}
	return nil
}

// checkEtcd checks that etcd keeps its quorum without the node. If no other member responds, the
// membership cannot be changed, even with --force.
func (r *removal) checkEtcd(ctx context.Context) error {
	if r.node != nil && !r.isControl {
		return nil
	}
	machines := apiservers.MachinesIn(r.existing)
	e, err := findEtcd(ctx, r.env, machines, r.name)
	if err != nil {
		if external, e := r.externalEtcd(ctx); e != nil || external {
			return e
		}
		return cluster.PreconditionError(err, "start the control planes first: kluster start %s", r.opt.Cluster)
	}
	members, err := e.members(ctx)
	if err != nil {
		return err
	}
	own, has := r.memberOf(members)
	if !has {
		if r.node == nil {
			return r.checkNodeExists(ctx)
		}
		return nil
	}
	r.etcd, r.isControl = &e, true
	if own.IsLearner {
		return nil
	}
	return r.checkQuorum(voting(members), e.healthy(ctx, members, machines), own)
}

// externalEtcd reports whether the cluster uses an external etcd.
func (r *removal) externalEtcd(ctx context.Context) (external bool, err error) {
	text, err := configOf(ctx, r.client, "kubeadm-config", "ClusterConfiguration")
	if err != nil {
		return false, err
	}
	f, err := kubeadm.ReadCluster(text)
	return f.ExternalEtcd, err
}

// memberOf finds the node's etcd member, even if its container is gone.
func (r *removal) memberOf(members []etcdMember) (etcdMember, bool) {
	if r.node != nil {
		return memberOf(members, r.node.Node)
	}
	return memberOf(members, provider.Node{Name: r.name})
}

// checkQuorum returns an error if etcd has no quorum now, or would lose it when this node's member
// is removed.
func (r *removal) checkQuorum(voters []etcdMember, healthy map[uint64]bool, own etcdMember) error {
	isHealthy := func(m etcdMember) bool { return healthy[m.ID] }
	others := xslices.Filter(voters, func(m etcdMember) bool { return m.ID != own.ID })
	all, now, left := len(voters), len(xslices.Filter(voters, isHealthy)), len(xslices.Filter(others, isHealthy))
	unhealthy := strings.Join(xslices.Map(slices.DeleteFunc(others, isHealthy), func(m etcdMember) string { return m.Name }), ", ")
	if now < cluster.Quorum(all) {
		return cluster.PreconditionError(
			fmt.Errorf("etcd has no quorum: %d of %d voting members healthy, %d required", now, all, cluster.Quorum(all)),
			"start %s first; removing a member requires a quorum, even with --force", unhealthy)
	}
	if left >= cluster.Quorum(all-1) || r.opt.Force {
		return nil
	}
	return cluster.PreconditionError(
		fmt.Errorf("etcd would lose quorum: %d of %d remaining voting members healthy, %d required", left, all-1, cluster.Quorum(all-1)),
		"start or remove %s first, or use --force to remove this node anyway", unhealthy)
}

// checkNodeExists returns a NotFoundError if the node has no Node object.
func (r *removal) checkNodeExists(ctx context.Context) error {
	_, err := r.drainer.Object(ctx)
	if apierrors.IsNotFound(err) {
		return &cluster.NotFoundError{Kind: "node", Name: r.name, Known: cluster.NodeNames(apiservers.MachinesIn(r.existing))}
	}
	return err
}

// canDrain reports whether the node can be drained. Pods never terminate on a node that is stopped
// or whose kubelet is unresponsive.
func (r *removal) canDrain(ctx context.Context) bool {
	if !r.isRunning() {
		return false
	}
	n, err := r.drainer.Object(ctx)
	return err == nil && kubeletReports(n)
}

// kubeletReports reports whether a node's kubelet is posting its status, Ready or not.
func kubeletReports(n *corev1.Node) bool {
	i := slices.IndexFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool { return c.Type == corev1.NodeReady })
	return i >= 0 && n.Status.Conditions[i].Status != corev1.ConditionUnknown
}
