package change

import (
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/kubeadm"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/provider"
)

// check checks that the node can go.
func (r *removal) check(ctx context.Context, step status.Step) error {
	if err := r.look(ctx); err != nil {
		return err
	}
	if r.isControl || r.node == nil { // one whose machine has gone may have been one
		others := slices.DeleteFunc(slices.Clone(r.machines), func(n provider.Node) bool { return n.Name == r.name })
		if err := cluster.Unpaused(r.opt.Cluster, others); err != nil {
			return err
		}
	}
	if err := r.lookAtEtcd(ctx); err != nil {
		return err
	}
	if err := r.losesData(ctx); err != nil {
		return err
	}
	if !r.drains(ctx) {
		return nil
	}
	if err := r.away.RefuseDrain(ctx); err != nil {
		return err
	}
	return r.away.AwaitBudgets(ctx, step)
}

// look finds what there still is of the node.
func (r *removal) look(ctx context.Context) (err error) {
	if r.machines, err = r.m.Existing(ctx, r.opt.Cluster); err != nil {
		return err
	}
	if r.had, err = r.m.Members(ctx, r.machines); err != nil {
		return err
	}
	if i := slices.IndexFunc(r.had, func(n cluster.Member) bool { return n.Name == r.name }); i >= 0 {
		r.node, r.isControl = &r.had[i], cluster.IsControlPlane(r.had[i].Node)
	}
	if r.client, _, err = r.m.ClientsOf(ctx, r.opt.Cluster); err != nil {
		return err
	}
	r.away = &drain.Node{
		Manager: r.m.Manager, Machine: provider.Node{Name: r.name}, Cluster: cluster.MachinesIn(r.had), Client: r.client,
		Force: r.opt.Force, Work: cluster.RemoveWork.Name,
	}
	if r.node != nil {
		r.away.Machine = r.node.Node
	}
	return nil
}

// lookAtEtcd does the arithmetic of its members. Where none of the others answers there
// is nothing that could be changed, by force or without.
func (r *removal) lookAtEtcd(ctx context.Context) error {
	if r.node != nil && !r.isControl {
		return nil
	}
	machines := cluster.MachinesIn(r.had)
	e, err := r.m.anEtcd(ctx, machines, r.name)
	if err != nil {
		if external, e := r.externalEtcd(ctx); e != nil || external {
			return e
		}
		return cluster.UnfitError(err, "start them first: kluster start %s", r.opt.Cluster)
	}
	members, err := e.members(ctx)
	if err != nil {
		return err
	}
	own, has := r.memberOf(members)
	if !has {
		if r.node == nil {
			return r.stillKnown(ctx)
		}
		return nil
	}
	r.etcd, r.isControl = &e, true
	if own.IsLearner {
		return nil
	}
	well := e.well(ctx, members, machines)
	return r.keepsQuorum(votes{members: voting(members), well: well, own: own.ID})
}

// externalEtcd reports whether control planes have no members.
func (r *removal) externalEtcd(ctx context.Context) (external bool, err error) {
	text, err := configOf(ctx, r.client, "kubeadm-config", "ClusterConfiguration")
	if err != nil {
		return false, err
	}
	f, err := kubeadm.ReadCluster(text)
	return f.ExternalEtcd, err
}

// memberOf is the node's member.
func (r *removal) memberOf(members []etcdMember) (etcdMember, bool) {
	if r.node != nil {
		return memberOf(members, r.node.Node)
	}
	i := slices.IndexFunc(members, func(m etcdMember) bool { return m.Name == r.name })
	if i < 0 {
		return etcdMember{}, false
	}
	return members[i], true
}

// votes are etcd's voting members, which of them answer, and which one is to go.
type votes struct {
	members []etcdMember
	well    map[string]bool
	own     string
}

// answering counts those that answer, less some.
func (v votes) answering(except string) int {
	n := 0
	for _, m := range v.members {
		if v.well[m.ID] && m.ID != except {
			n++
		}
	}
	return n
}

// silent names those that do not answer and stay.
func (v votes) silent() []string {
	var names []string
	for _, m := range v.members {
		if !v.well[m.ID] && m.ID != v.own {
			names = append(names, m.Name)
		}
	}
	return names
}

// keepsQuorum refuses what would leave etcd without a majority.
func (r *removal) keepsQuorum(v votes) error {
	all := len(v.members)
	if now := v.answering(""); now < quorum(all) {
		return cluster.UnfitError(
			fmt.Errorf("etcd has %d voting members, of which %d answer and %d are needed to change anything", all, now, quorum(all)),
			"start %s first; not even --force can do without", strings.Join(v.silent(), ", "))
	}
	left := v.answering(v.own)
	if left >= quorum(all-1) || r.opt.Force {
		return nil
	}
	return cluster.UnfitError(
		fmt.Errorf("etcd would have %d voting members, of which %d answer and %d are needed: it would serve nobody", all-1, left, quorum(all-1)),
		"start %s first, or remove it in its place; --force does it all the same", strings.Join(v.silent(), ", "))
}

// stillKnown fails if nothing is left of a node whose machine has gone.
func (r *removal) stillKnown(ctx context.Context) error {
	_, err := r.away.Object(ctx)
	if apierrors.IsNotFound(err) {
		return &cluster.NotFoundError{Kind: "node", Name: r.name, Known: cluster.NodeNames(cluster.MachinesIn(r.had))}
	}
	return err
}

// losesData checks that no volume is lost that somebody counts on.
func (r *removal) losesData(ctx context.Context) error {
	if r.opt.Force || r.node == nil {
		return nil
	}
	return losesVolumes(ctx, r.client, r.name)
}

// losesVolumes returns an InputError if PersistentVolumes are stored on a node.
func losesVolumes(ctx context.Context, client kubernetes.Interface, node string) error {
	var lost []string
	err := cluster.Persist(ctx, "listing volumes", func(ctx context.Context) error {
		list, err := client.CoreV1().PersistentVolumes().List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		lost = nil
		for _, v := range list.Items {
			if livesOn(&v, node) {
				lost = append(lost, claimOf(&v))
			}
		}
		return nil
	})
	if err != nil || len(lost) == 0 {
		return err
	}
	return &cluster.InputError{Err: failure.With(fmt.Errorf("persistent volumes live on it, and would be lost: %s", strings.Join(lost, ", ")),
		failure.Hint("delete what claims them, or let them be lost with --force"))}
}

// livesOn reports whether a volume can be had on one node only, which is this.
func livesOn(v *corev1.PersistentVolume, node string) bool {
	if v.Spec.NodeAffinity == nil || v.Spec.NodeAffinity.Required == nil {
		return false
	}
	for _, term := range v.Spec.NodeAffinity.Required.NodeSelectorTerms {
		for _, e := range term.MatchExpressions {
			if e.Key == corev1.LabelHostname && e.Operator == corev1.NodeSelectorOpIn && slices.Equal(e.Values, []string{node}) {
				return true
			}
		}
	}
	return false
}

func claimOf(v *corev1.PersistentVolume) string {
	if c := v.Spec.ClaimRef; c != nil {
		return c.Namespace + "/" + c.Name
	}
	return v.Name
}

// drains reports whether a drain makes sense: on a machine that does not run, or whose
// kubelet is silent, no pod ends.
func (r *removal) drains(ctx context.Context) bool {
	if !r.runs() {
		return false
	}
	n, err := r.away.Object(ctx)
	return err == nil && hasHeard(n)
}

// hasHeard reports whether the API hears of a node's kubelet, be it Ready or not.
func hasHeard(n *corev1.Node) bool {
	i := slices.IndexFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool { return c.Type == corev1.NodeReady })
	return i >= 0 && n.Status.Conditions[i].Status != corev1.ConditionUnknown
}
