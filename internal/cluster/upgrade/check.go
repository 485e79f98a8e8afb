package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/bring"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/kubeversion"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

// nodes are those of the cluster, control planes first. It is an error if they cannot be
// upgraded, and then nothing was changed.
func (m *Manager) nodes(ctx context.Context, opt *Options) ([]*node, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, opt.Timeout, cluster.LateChange(opt.Timeout))
	defer cancel()
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return nil, err
	}
	to, err := catalog.Find(opt.To)
	if err != nil {
		return nil, err
	}
	opt.To = to.Version
	nodes, err := m.look(ctx, *opt)
	for _, n := range nodes {
		if err == nil {
			err = n.fits(catalog, nodes[0].from)
		}
		if err == nil && n.due() {
			err = n.checkMounts(ctx)
		}
	}
	if err == nil {
		err = refuse(ctx, nodes)
	}
	if err != nil {
		return nil, fmt.Errorf("%w; nothing was changed", err)
	}
	return nodes, nil
}

// look finds out what there is.
func (m *Manager) look(ctx context.Context, opt Options) ([]*node, error) {
	machines, err := m.Existing(ctx, opt.Cluster)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(machines, func(n provider.Node) bool { return n.State != provider.StateRunning }); i >= 0 {
		return nil, cluster.UnfitError(fmt.Errorf("%s is %s, and an upgrade needs all nodes", machines[i].Name, machines[i].State),
			"start it first: kluster node start %s --cluster %s", machines[i].Name, opt.Cluster)
	}
	client, _, err := m.ClientsOf(ctx, opt.Cluster)
	if err != nil {
		return nil, err
	}
	isWorker := func(n provider.Node) bool { return !cluster.IsControlPlane(n) }
	balancers := cluster.Balancers(machines)
	machines = slices.DeleteFunc(machines, cluster.IsLoadBalancer)
	machines = slices.Concat(slices.DeleteFunc(slices.Clone(machines), isWorker), slices.DeleteFunc(slices.Clone(machines), cluster.IsControlPlane))
	var nodes []*node
	for i, machine := range machines {
		n := &node{opt: opt, balancers: balancers, first: i == 0, Node: &drain.Node{
			Manager: m.Manager, Machine: machine, Cluster: machines, Client: client, Force: opt.Force, Work: cluster.UpgradeWork.Name,
			ByHand: fmt.Sprintf("its kubelet says why: kluster logs %s --cluster %s", machine.Name, opt.Cluster),
		}}
		if n.holds, err = bring.New(m.Manager).Manifest(ctx, machine); err != nil {
			return nil, err
		}
		n.from = cluster.KubeletOf(n.holds)
		nodes = append(nodes, n)
	}
	return nodes, nil
}

// fits refuses versions that the node cannot go to, or not at once from the cluster's.
func (n *node) fits(catalog *nodeimage.Catalog, clusters string) error {
	from, to := n.from, n.opt.To
	has := fmt.Sprintf("node %s has Kubernetes %s", n.Machine.Name, from)
	if semver.Compare(from, to) > 0 {
		return &cluster.InputError{Err: failure.With(fmt.Errorf("%s, and there is no way back to %s", has, to),
			failure.Hint("make another cluster: kluster create --kubernetes-version %s", to))}
	}
	if !cluster.IsControlPlane(n.Machine) {
		// Control planes come first, and meanwhile it must get on with them.
		if err := config.CheckSkew(from, to); err != nil {
			return &cluster.InputError{Err: failure.With(fmt.Errorf("node %s: %w", n.Machine.Name, err),
				failure.Hint("bring its kubelet to the cluster's version first: kluster upgrade --to %s", clusters))}
		}
		return nil
	}
	if minor(to) <= minor(from)+1 {
		return nil
	}
	next := fmt.Sprintf("v1.%d", minor(from)+1)
	err := errors.New(has + ", and " + to + " is more than one minor version away")
	if kubeversion.Supported(next + ".0") {
		next = cmp.Or(kubeversion.NewestOfMinor(next, catalog.Versions()), next)
		err = failure.With(err, failure.Hint("go there step by step, first: kluster upgrade --to %s", next))
	}
	return &cluster.InputError{Err: err}
}

// minor is the second number of a version.
func minor(version string) (n int) {
	_, _ = fmt.Sscanf(version, "v1.%d", &n)
	return n
}

// refuse says why nodes cannot be taken out of service. What an upgrade that was killed has left
// is the first that is due. It may be in any state, and the others need it.
func refuse(ctx context.Context, nodes []*node) (err error) {
	for _, n := range nodes {
		if n.left, err = n.Left(ctx); err != nil {
			return err
		}
		if !n.due() {
			continue
		}
		if n.left {
			return nil
		}
		if err := n.Refuse(ctx); err != nil {
			return fmt.Errorf("node %s: %w", n.Machine.Name, err)
		}
	}
	return nil
}
