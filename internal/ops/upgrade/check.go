package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/imageparts"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/kubeversion"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// planNodes returns the cluster's nodes, control planes first, or an error if they cannot be
// upgraded. It resolves opt.To and does not change the cluster.
func planNodes(ctx context.Context, c *change.Change, opt *Options) ([]*node, error) {
	ctx, cancel := c.Limit(ctx)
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
	nodes, err := inspect(ctx, c, *opt)
	for _, n := range nodes {
		if err == nil {
			err = n.checkVersion(catalog, nodes[0].from)
		}
		if err == nil && n.due() {
			err = n.checkRuntime(ctx, catalog)
		}
		if err == nil && n.due() {
			err = n.checkMounts(ctx)
		}
		if err == nil && n.due() {
			err = n.drain.Node.RefuseReplaced(ctx, "an upgrade", isUpgraded)
		}
	}
	if err == nil {
		err = checkDrainable(ctx, c, nodes)
	}
	if err == nil {
		err = checkAdmission(ctx, c, nodes)
	}
	if err != nil {
		return nil, fmt.Errorf("%w; nothing was changed", err)
	}
	return nodes, nil
}

// isUpgraded reports whether an upgrade would overwrite the user-supplied binary r.
func isUpgraded(r nodespec.Replacement) bool {
	return r.Name == "etcd" || r.Handler == "" && strings.HasPrefix(r.Name, "kube")
}

// inspect returns the cluster's nodes with their current versions, control planes first.
func inspect(ctx context.Context, c *change.Change, opt Options) (nodes []*node, err error) {
	machines := c.Machines
	if err := cluster.RequireRunning(machines...); err != nil {
		return nil, fmt.Errorf("%w, but all nodes must be running for an upgrade", err)
	}
	if err := c.Connect(ctx); err != nil {
		return nil, err
	}
	workers := slices.DeleteFunc(c.Nodes(), cluster.Node.IsControlPlane)
	for i, machine := range slices.Concat(xslices.Filter(machines, cluster.Node.IsControlPlane), workers) {
		n := &node{opt: opt, first: i == 0, drain: c.Drain(machine), hasFailed: c.HasFailed(machine.Name)}
		if n.installed, err = imageparts.Manifest(ctx, machine); err != nil {
			return nil, err
		}
		n.from = cluster.KubeletOf(n.installed)
		nodes = append(nodes, n)
	}
	return nodes, nil
}

// checkVersion rejects downgrades, and upgrades that would skip a minor version or violate the
// version skew policy.
func (n *node) checkVersion(catalog *nodeimage.Catalog, clusterVersion string) error {
	from, to := n.from, n.opt.To
	has := fmt.Sprintf("node %s runs Kubernetes %s", n.drain.Node.Name, from)
	if semver.Compare(from, to) > 0 {
		return &cluster.InputError{Err: failure.With(fmt.Errorf("%s and cannot be downgraded to %s", has, to),
			failure.Hint("create a new cluster: kluster create --kubernetes-version %s", to))}
	}
	if !n.drain.Node.IsControlPlane() {
		// Control planes are upgraded first, so the old kubelet must work with the new API servers.
		if err := clusterconfig.CheckSkew(from, to); err != nil {
			return &cluster.InputError{Err: failure.With(fmt.Errorf("node %s: %w", n.drain.Node.Name, err),
				failure.Hint("upgrade its kubelet to the cluster's version first: kluster upgrade --to %s", clusterVersion))}
		}
		return nil
	}
	if minor(to) <= minor(from)+1 {
		return nil
	}
	next := fmt.Sprintf("v1.%d", minor(from)+1)
	err := errors.New(has + ", but " + to + " is more than one minor version ahead")
	if kubeversion.Supported(next + ".0") {
		next = cmp.Or(kubeversion.NewestOfMinor(next, catalog.Versions()), next)
		err = failure.With(err, failure.Hint("upgrade one minor version at a time, starting with: kluster upgrade --to %s", next))
	}
	return &cluster.InputError{Err: err}
}

// checkRuntime rejects an upgrade to a kubelet that cannot use the node's container runtime.
func (n *node) checkRuntime(ctx context.Context, catalog *nodeimage.Catalog) error {
	runtime, err := n.drain.Node.Runtime(ctx)
	if err != nil {
		return err
	}
	localBuilds, err := n.drain.Node.Replacements(ctx)
	if err != nil {
		return err
	}
	releases := nodeimages.ReleasesOf(n.installed)
	for _, build := range localBuilds {
		delete(releases, build.Name)
	}

	if err := runtime.CheckKubelet(n.opt.To, releases); err != nil {
		swap := "kluster runtime swap --cluster " + n.opt.Cluster + " --all --to "
		newest := cri.Text(runtime.Name, cri.Versions{runtime.Name: catalog.KnownRuntimes()[runtime.Name][0]})
		return &cluster.InputError{Err: failure.With(fmt.Errorf("node %s: %w", n.drain.Node.Name, err),
			failure.Hint("first run: %s%s (without downloads, swap to %s, and back after the upgrade)", swap, newest, cri.Default))}
	}
	if note := cri.SkewNote(runtime.Name, nodeimages.VersionsOf(n.installed), n.opt.To); note != "" && n.first {
		n.drain.Reporter.Note("after the upgrade, %s", note)
	}
	return nil
}

func minor(version string) (n int) {
	_, _ = fmt.Sscanf(version, "v1.%d", &n)
	return n
}

// checkDrainable returns an error if a node cannot be drained. It stops checking at a node that is
// half upgraded, because that node may be down and make the rest appear undrainable.
func checkDrainable(ctx context.Context, c *change.Change, nodes []*node) (err error) {
	for _, n := range nodes {
		if n.hasFailed {
			n.drain.HalfChanged = true
			return nil
		}
		if n.drain.HalfChanged, err = n.drain.Left(ctx); err != nil {
			return err
		}
		if !n.due() {
			continue
		}
		if n.drain.HalfChanged {
			return nil
		}
		if err := c.Refuse(ctx, n.drain); err != nil {
			return fmt.Errorf("node %s: %w", n.drain.Node.Name, err)
		}
	}
	return nil
}

// checkAdmission refuses to begin if the API would refuse the mirror pods, for which kubeadm waits in vain.
func checkAdmission(ctx context.Context, c *change.Change, nodes []*node) error {
	first := nodes[0]
	if c.Force || !first.due() || first.drain.HalfChanged {
		return nil
	}
	problems := ready.Survey(ctx, ready.Admission(c.Cluster))
	if len(problems) == 0 {
		return nil
	}
	return cluster.PreconditionError(fmt.Errorf("kubeadm needs new pods in kube-system, but %s", problems),
		"repair the webhook, policy or quota; if it admits the pods of kubelets and controllers, add --force")
}
