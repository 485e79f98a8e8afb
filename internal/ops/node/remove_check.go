package node

import (
	"context"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
)

// check verifies that the node can be removed safely.
func (r *removal) check(ctx context.Context) (err error) {
	if r.existing, err = apiservers.Members(ctx, r.Machines); err != nil {
		return err
	}
	if i := slices.IndexFunc(r.existing, func(n apiservers.Member) bool { return n.Name == r.name }); i >= 0 {
		r.node, r.isControl = &r.existing[i], r.existing[i].IsControlPlane()
		r.drainer.Node = r.node.Node
	}
	if r.isControl || r.node == nil { // if the container is gone, the role is unknown: assume control plane
		others := slices.DeleteFunc(slices.Clone(r.Machines), func(n cluster.Node) bool { return n.Name == r.name })
		if err := apiservers.Unpaused(r.Name, others); err != nil {
			return err
		}
		if err := r.findMember(ctx); err != nil {
			return err
		}
	}
	return r.checkData(ctx)
}

// findMember looks for the node's etcd member. If no member responds, the membership cannot be changed,
// even with --force.
func (r *removal) findMember(ctx context.Context) error {
	members, err := r.Etcd(ctx)
	if err != nil {
		if external, e := r.externalEtcd(ctx); e != nil || external {
			return e
		}
		return cluster.PreconditionError(err, "start the control planes first: kluster start %s", r.Name)
	}
	_, r.isMember = members.Of(r.drainer.Node)
	r.isControl = r.isControl || r.isMember
	if r.node == nil && !r.isMember {
		return r.checkNodeExists(ctx)
	}
	return r.CheckQuorum(ctx, r.name) // before anything needs the API
}

// externalEtcd reports whether the cluster uses an external etcd.
func (r *removal) externalEtcd(ctx context.Context) (external bool, err error) {
	text, err := configOf(ctx, r.Client, "kubeadm-config", "ClusterConfiguration")
	if err != nil {
		return false, err
	}
	f, err := kubeadm.ReadCluster(text)
	return f.ExternalEtcd, err
}

// checkNodeExists returns a NotFoundError if the node has no Node object.
func (r *removal) checkNodeExists(ctx context.Context) error {
	_, err := r.NodeObject(ctx, r.name)
	if apierrors.IsNotFound(err) {
		return &cluster.NotFoundError{Kind: "node", Name: r.name, Known: cluster.NodeNames(apiservers.MachinesIn(r.existing))}
	}
	return err
}
